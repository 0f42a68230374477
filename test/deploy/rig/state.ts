import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { defined } from '../../../src/core/assert.ts';

/** The folder of this run: disks, logs and the files of the control plane. */
export const state = defined(process.env['RIG_STATE'], 'the rig is started by `npm run test:deploy`');

/** Adds a line to the rig's own log. */
export function note(line: string): void {
  appendFileSync(join(state, 'rig.log'), `${new Date().toISOString().slice(11, 21)} ${line}\n`);
}
