import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defined } from '../../../src/core/assert.ts';
import { version } from '../../../src/core/version.ts';
import { Installation } from './installation.ts';

export const installation = new Installation(defined(process.env['RIG'], 'the rig is started by `npm run test:deploy`'));

/** An unpacked image, with the fields of its configuration that the rig knows. */
export interface Image {
  readonly root: string;
  /** A built checkout that replaces the image's package. */
  readonly checkout: string | undefined;
  readonly Env?: readonly string[];
  readonly Entrypoint?: readonly string[];
  readonly Cmd?: readonly string[];
  readonly User?: string;
  readonly WorkingDir?: string;
  readonly Healthcheck?: { readonly Test: readonly string[] };
}

/** Ignores the registry in the name. Without a tag, it means this release. Undefined if the rig lacks the image. */
export function findImage(reference: string): Image | undefined {
  const name = reference.replace(/.*\//, '').replace(/^[^:]*$/, `$&:${version}`);
  const folder = installation.imageFolder(name);
  if (!existsSync(folder)) return undefined;
  const config = JSON.parse(readFileSync(join(folder, 'config.json'), 'utf8')) as Omit<Image, 'root' | 'checkout'>;
  return { ...config, root: join(folder, 'root'), checkout: name === `quorate:${version}` ? process.env['RIG_CHECKOUT'] : undefined };
}
