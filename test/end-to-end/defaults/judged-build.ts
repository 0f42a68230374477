import { resolve } from 'node:path';
import { Build, today } from '../../releases/build.ts';

/** The build that both judges try. BUILT names another built checkout, such as a release. */
export const judged = process.env['BUILT'] === undefined ? today : new Build(resolve(process.env['BUILT']));
