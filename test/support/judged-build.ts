import { resolve } from 'node:path';
import { Build, today } from './build.ts';

/** The build that the judges try. BUILT names another built checkout, such as a release. */
export const judged = process.env['BUILT'] === undefined ? today : new Build(resolve(process.env['BUILT']));
