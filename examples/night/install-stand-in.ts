import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { quoted } from '../../daemon/cli/suggestions.ts';
import type { NightOptions } from './night.ts';

/** Puts `stand-in.ts` on the shop's PATH under the name `claude`, whichever tool is asked for. */
export const installStandIn: NightOptions['install'] = (_tool, url, { root, env }) => {
  const standIn = [process.execPath, fileURLToPath(new URL('./stand-in.js', import.meta.url))];
  writeFileSync(join(root, 'claude'), `#!/bin/sh\nexec ${standIn.map(quoted).join(' ')} "$@"\n`, { mode: 0o755 });
  return { preset: 'claude', args: [], env: { ...env, MODEL_URL: url } };
};
