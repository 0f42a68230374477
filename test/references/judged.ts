import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';

/** The built checkout that is judged. BUILT names another one, such as a release. */
const root = resolve(process.env['BUILT'] ?? '.');

export const seed = Number(process.env['SEED'] ?? 1);

/** Imports a module of the judged checkout, such as `src/tasks/cron`. */
export const judged = <Module>(path: string): Promise<Module> => import(pathToFileURL(join(root, 'dist', `${path}.js`)).href);

/** Checks that a page of its manual has these words, which state a difference from a reference. */
export function expectStated(page: string, words: string): void {
  const text = readFileSync(join(root, 'docs', page), 'utf8').replaceAll(/\s+/g, ' ');
  expect(text.includes(words), `docs/${page} says "${words}"`).to.equal(true);
}
