// A copy of the compiled project in which Stryker may edit files. It has no `tsconfig.json`, which Stryker would try to
// read with the API of an older TypeScript.

import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import type { SyntaxPath } from './mutators.ts';

export interface Source {
  /** The TypeScript file, from the project's root. */
  readonly file: string;
  /** The JavaScript file in the sandbox. */
  readonly name: string;
  readonly content: string;
}

export const compiledName = (file: string): string => join('dist', file.replace(/ts$/, 'js'));

/** Types become spaces, so lines and columns are those of the source. The last comment names the file. */
function sourceOf(root: string, file: string): Source {
  const stripped = stripTypeScriptTypes(readFileSync(join(root, file), 'utf8'));
  return { file, name: compiledName(file), content: `${stripped.replaceAll(/(from '\.[^']*)\.ts'/g, "$1.js'")}//${file}\n` };
}

/** The `file` of the source that has this node. Stryker doesn't tell it to a mutator. */
export const fileOf = (path: SyntaxPath): string =>
  path.parentPath === null ? (path.parent.comments?.at(-1)?.value ?? '') : fileOf(path.parentPath);

export function makeSandbox(root: string, sandbox: string, files: readonly string[]): Source[] {
  cpSync(join(root, 'dist'), join(sandbox, 'dist'), { recursive: true, filter: (path) => !/\.(map|ts)$|dist\/(bundle|ui)$/.test(path) });
  cpSync(join(root, 'package.json'), join(sandbox, 'package.json'));
  for (const folder of ['src', 'sim', 'test']) symlinkSync(join(root, folder), join(sandbox, folder));
  const sources = files.map((file) => sourceOf(root, file));
  for (const { name, content } of sources) writeFileSync(join(sandbox, name), content);
  return sources;
}
