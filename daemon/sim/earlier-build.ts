import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Build } from '../../sim/world/build.ts';
import { InvariantError } from '../../src/core/assert.ts';
import { messageOf, QuorateError } from '../../src/core/errors.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { usageError } from '../cli/errors.ts';

const modules = ['node/assembly', 'replica/snapshots/snapshots', 'state/state', 'state/versions', 'core/errors', 'core/assert'];
/** This build's routes, streams and checks have to recognise these errors of the other. */
const errors = { QuorateError, InvariantError };

/** Loads the node of another build: a compiled checkout, or an installed package. @throws CliError if it is neither. */
export async function loadEarlier(folder: string): Promise<Build> {
  const loaded = await Promise.all(modules.map((name) => import(pathToFileURL(resolve(folder, `dist/src/${name}.js`)).href))).catch(
    (error: unknown) => {
      throw usageError(`${folder} has no build that the simulator can load (${messageOf(error)})`, 'run `npm ci` in that checkout');
    },
  );
  const build: Build & typeof errors = Object.assign({}, ...loaded);
  if (build.newestVersion > newestVersion)
    throw usageError(`${folder} knows state version ${build.newestVersion}, and this build only ${newestVersion}`, 'swap the two builds');
  for (const name of ['QuorateError', 'InvariantError'] as const)
    if (build[name] !== errors[name]) Object.setPrototypeOf(build[name].prototype, errors[name].prototype);
  return build;
}
