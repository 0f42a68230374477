import { readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { isBelow } from '../git/file-system.ts';
import { linksBelow, linksOn, realPathOf } from './links.ts';
import type { PathRule } from './policy.ts';

// A tool's settings lead to further files of the user: through links into a folder of dotfiles, through the commands of
// hooks, and through imports. A tool skips a hook that it can't start, so each such file is shared, or named.

export interface SettingsBounds {
  readonly home: string;
  /** Whether every command can read this real path. */
  readonly isReadable: (path: string) => boolean;
  /** Whether commands can write this real path. A link or a script there says nothing about the user's wishes. */
  readonly isWritable: (path: string) => boolean;
  /** The paths that no link may expose as a whole, such as the home. */
  readonly closed: readonly string[];
}

export const scriptName = /\.(sh|bash|zsh|py|[cm]?[jt]s|rb|pl)$/;
const commandSettings = /\b(?:command|args|notify|\w+Helper)"?\s*[:=]\s*("(?:[^"\\]|\\.)*"|'[^']*'|\[[^\]]*\])/g;
const wholePaths = /(?<![\w.~/$})-])(?:~|\$HOME|\$\{HOME\})?\/[^\s'"`:,;()<>|&\\\]]+/g;
/** A path that reaches up to a quote, and so may have spaces. */
const quotedPaths = /(?:~|\$HOME|\$\{HOME\}|(?<=["']))\/[^"'\\\n]+(?=\\?["'])/g;
const relativePaths = /(?<=[\s"'])[\w.][\w./-]*/g;
const imports = /(?<=(?:^|\s)@)\S*\w/g;
const pythonImports = /(?<=^[ \t]*(?:from |import (?:[\w .]+, *)*))\w+/gm;
/** The ways in which a script finds the files beside it. */
const usesNeighbours = /\bdirname\b|__file__|__dirname|import\.meta|%\/\*\}|(from|require\(|import)\s*['"]\./;
const maxTextBytes = 4_194_304;

function textOf(path: string): string {
  try {
    const found = statSync(path);
    return found.isFile() && found.size <= maxTextBytes ? readFileSync(path, 'utf8') : '';
  } catch {
    return '';
  }
}

function isScript(path: string): boolean {
  const found = statSync(path);
  return found.isFile() && (scriptName.test(path) || ((found.mode & 0o100) !== 0 && textOf(path).startsWith('#!')));
}

const isFile = (path: string): boolean => realPathOf(path) !== undefined && statSync(path).isFile();

/** The words after `@` in a file of instructions. Those that name a file import it. */
export const importsOf = (path: string): string[] => (path.endsWith('.md') ? (textOf(path).match(imports) ?? []) : []);

/** The files to which some settings lead. It reads them when it is made. */
export class SettingsReach {
  readonly rules: PathRule[] = [];
  /** The readable paths that the settings name. Those in the user's home must work in the private home too. */
  readonly named = new Set<string>();
  /** The paths that the settings need, or may need, and that stay hidden. */
  readonly missing = new Set<string>();
  readonly #bounds: SettingsBounds;
  readonly #shared: string[] = [];
  readonly #seen = new Set<string>();

  /** `copied` settings reach the tool as a copy, so only what they name is shared. */
  constructor(shared: readonly string[], copied: readonly string[], bounds: SettingsBounds) {
    this.#bounds = bounds;
    for (const path of shared) this.#share(path);
    for (const path of [...shared, ...copied]) this.#follow(path);
    for (const path of this.missing) if (this.#isShown(realPathOf(path) ?? path)) this.missing.delete(path);
  }

  #isShown(real: string): boolean {
    return this.#bounds.isReadable(real) || this.#shared.some((each) => isBelow(each, real));
  }

  /** Returns whether the path works in the sandbox. */
  #share(path: string): boolean {
    const real = realPathOf(path);
    if (real === undefined) return false;
    const links = linksOn(path);
    if (!this.#isShown(real)) {
      if (this.#bounds.closed.some((each) => isBelow(real, each)) || links.some((link) => this.#bounds.isWritable(link.path))) {
        this.missing.add(real);
        return false;
      }
      this.#shared.push(real);
      this.rules.push({ path: real, access: 'read' });
    }
    this.rules.push(...links);
    return true;
  }

  #follow(path: string): void {
    const real = realPathOf(path);
    if (real === undefined || this.#seen.has(real) || this.#bounds.isWritable(real)) return;
    this.#seen.add(real);
    for (const link of linksBelow(real)) if (this.#share(link)) this.#follow(link);
    if (/\.(jsonc?|toml)$/.test(path)) for (const [, command = ''] of textOf(real).matchAll(commandSettings)) this.#followCommand(command);
    else if (path.endsWith('.md')) this.#followImports(path, real);
    else if (isScript(real)) this.#followScript(real);
  }

  /** Some tools look beside a link, and others beside its target. Only Markdown is taken to hold no secret. */
  #followImports(path: string, real: string): void {
    const paths = importsOf(path).flatMap((name) => [path, real].map((from) => resolve(dirname(from), this.#expanded(name))));
    for (const imported of paths.filter(isFile))
      if (imported.endsWith('.md')) this.#shareNamed(imported);
      else this.#nameUnlessShown(imported);
  }

  /** A command may also name a file in order to guard it, so only scripts are shared. */
  #followCommand(command: string): void {
    const line = command.replaceAll(/(?<=HOME\}?)\\?"(?=\/)|\\+(?= )/g, '');
    for (const word of [...(line.match(wholePaths) ?? []), ...(line.match(quotedPaths) ?? [])]) {
      const path = resolve(this.#expanded(word));
      const real = realPathOf(path);
      if (real === undefined || this.#bounds.closed.includes(real)) continue;
      const isUsers = isBelow(this.#bounds.home, path) || !this.#bounds.isReadable(real);
      if (isUsers && isScript(real)) this.#shareNamed(path);
      else this.#nameUnlessShown(path);
      // As in `cd ~/hooks && ./guard.sh`.
      const within = isUsers && !isFile(real) ? (line.match(relativePaths) ?? []).map((name) => join(path, name)) : [];
      for (const file of within) if (isFile(file) && isScript(file)) this.#shareNamed(file);
    }
  }

  #nameUnlessShown(path: string): void {
    if (this.#isShown(realPathOf(path) ?? path)) this.#shareNamed(path, 'alone');
    else this.missing.add(path);
  }

  #followScript(real: string): void {
    const text = textOf(real);
    const folder = dirname(real);
    if (usesNeighbours.test(text) && !this.#isShown(folder)) {
      if (['hooks', 'scripts'].includes(basename(folder))) this.#share(folder);
      else this.missing.add(folder);
    }
    // Python finds modules beside the script without a word in the script.
    for (const name of text.match(pythonImports) ?? [])
      for (const path of [join(folder, `${name}.py`), join(folder, name, '__init__.py')].filter(isFile))
        this.#shareNamed(path.endsWith('__init__.py') ? dirname(path) : path);
    this.#followCommand(text);
  }

  #shareNamed(path: string, reach: 'alone' | 'with-its-needs' = 'with-its-needs'): void {
    if (!this.#share(path)) return;
    this.named.add(path);
    if (reach === 'with-its-needs') this.#follow(path);
  }

  #expanded(word: string): string {
    const rest = /^(?:~|\$HOME|\$\{HOME\})(\/.*)/.exec(word)?.[1];
    return rest === undefined ? word : join(this.#bounds.home, rest);
  }
}
