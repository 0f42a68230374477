// `npm run test:mutation -- FOLDER`: puts small bugs into the sources, one at a time, and prints those that the quick
// tests of the same folder don't notice. docs/internals/mutation.md has the method.

import { hash } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command, InvalidArgumentError } from 'commander';
import { mutatorsFrom, type SyntaxPath } from './mutators.ts';
import { loadStryker, type MutantResult, type Stryker } from './stryker.ts';

// A copy of the compiled project in which Stryker may edit files. It has no `tsconfig.json`, which Stryker would try to
// read with the API of an older TypeScript.

interface Source {
  /** The TypeScript file, from the project's root. */
  readonly file: string;
  /** The JavaScript file in the sandbox. */
  readonly name: string;
  readonly content: string;
}

const compiledName = (file: string): string => join('dist', file.replace(/ts$/, 'js'));

/** Types become spaces, so lines and columns are those of the source. The last comment names the file. */
function sourceOf(root: string, file: string): Source {
  const stripped = stripTypeScriptTypes(readFileSync(join(root, file), 'utf8'));
  return { file, name: compiledName(file), content: `${stripped.replaceAll(/(from '\.[^']*)\.ts'/g, "$1.js'")}//${file}\n` };
}

/** The `file` of the source that has this node. Stryker doesn't tell it to a mutator. */
const fileOf = (path: SyntaxPath): string =>
  path.parentPath === null ? (path.parent.comments?.at(-1)?.value ?? '') : fileOf(path.parentPath);

function makeSandbox(root: string, sandbox: string, files: readonly string[]): Source[] {
  cpSync(join(root, 'dist'), join(sandbox, 'dist'), { recursive: true, filter: (path) => !/\.(map|ts)$|dist\/(bundle|ui)$/.test(path) });
  cpSync(join(root, 'package.json'), join(sandbox, 'package.json'));
  for (const folder of ['src', 'sim', 'test']) symlinkSync(join(root, folder), join(sandbox, folder));
  const sources = files.map((file) => sourceOf(root, file));
  for (const { name, content } of sources) writeFileSync(join(sandbox, name), content);
  return sources;
}

const root = fileURLToPath(new URL('../../..', import.meta.url));
const home = join(root, 'dist-mutation');
const survivorsFile = join(home, 'survivors.json');

interface Options {
  readonly sample?: number;
  readonly seed: number;
  readonly tests?: readonly string[];
  readonly survivors?: boolean;
}

function wholeNumber(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('It must be a whole number above 0.');
  return Number(text);
}

const program: Command = new Command('npm run test:mutation --')
  .argument('<paths...>', 'folders or files below src')
  .option('--sample <size>', 'draw so many bugs at random, instead of trying all', wholeNumber)
  .option('--seed <number>', 'the seed of the sample', wholeNumber, 1)
  .option('--tests <paths...>', 'folders or files of tests, instead of the folder with the same name')
  .option('--survivors', 'try only the bugs that earlier runs left unnoticed');

function filesAt(paths: readonly string[], ending: string): string[] {
  const files = paths.flatMap((given) => {
    const path = resolve(root, given);
    if (!existsSync(path)) program.error(`${given} doesn't exist; name a folder such as src/gossip`);
    const all = statSync(path).isDirectory() ? readdirSync(path, { recursive: true, encoding: 'utf8' }).toSorted() : [''];
    const found = all.map((name) => relative(root, join(path, name))).filter((file) => file.endsWith(ending));
    if (found.length === 0) program.error(`${given} has no file that ends in ${ending}`);
    return found;
  });
  return [...new Set(files)];
}

/** The rules of tasks are tested through the state's commands, so those two folders share their tests. */
function testFoldersOf(file: string): string[] {
  const [, folder = ''] = file.split('/');
  return folder === 'tasks' || folder === 'state' ? ['test/tasks', 'test/state'] : [`test/${folder}`];
}

interface Bug {
  readonly id: string;
  /** The same after an edit of other lines, so that `--survivors` finds the bug again. */
  readonly mark: string;
}

const markOf = ({ file, content }: Source, mutator: string, start: number, end: number): string =>
  [file, mutator, content.slice(content.lastIndexOf('\n', start) + 1, start).trim(), content.slice(start, end).slice(0, 80)].join('|');

/** Lists all bugs, and lets Stryker plant only those that `choose` returns. Returns the number of all. */
async function plant(stryker: Stryker, sources: readonly Source[], choose: (bugs: Bug[]) => Bug[]): Promise<number> {
  const mutators = mutatorsFrom(stryker.mutators);
  const idOf = (path: SyntaxPath, name: string, i: number): string => [fileOf(path), path.node.start, path.node.end, name, i].join();
  const useOnly = (isWanted: (path: SyntaxPath, name: string, i: number) => boolean): void => {
    stryker.mutators.length = 0;
    for (const each of mutators)
      stryker.mutators.push({
        name: each.name,
        mutate: (path, context) => [...each.mutate(path, context)].filter((_, i) => isWanted(path, each.name, i)),
      });
  };

  const bugs: Bug[] = [];
  for (const source of sources) {
    useOnly((path, name, i) => {
      bugs.push({ id: idOf(path, name, i), mark: markOf(source, name, path.node.start ?? 0, path.node.end ?? 0) });
      return false;
    });
    await stryker.visit([source]);
  }
  const chosen = new Set(choose(bugs).map(({ id }) => id));
  if (chosen.size === 0) program.error('There is no bug to try.');
  useOnly((path, name, i) => chosen.has(idOf(path, name, i)));
  return bugs.length;
}

function drawn(bugs: readonly Bug[], size: number, seed: number): Bug[] {
  const lots = bugs.map((bug) => ({ bug, lot: hash('sha256', `${seed} ${bug.id}`, 'buffer').readUInt32BE() }));
  return lots
    .toSorted((a, b) => a.lot - b.lot)
    .slice(0, size)
    .map(({ bug }) => bug);
}

const settingsOf = (sources: readonly Source[], tests: readonly string[]): object => ({
  mutate: sources.map(({ name }) => name),
  ignorePatterns: ['/*', '!/dist', '/dist/*', '!/dist/src'],
  inPlace: true,
  disableTypeChecks: false,
  plugins: [new URL('runner.js', import.meta.url).href],
  testRunner: 'quick',
  quickTests: tests.map(compiledName),
  testRunnerNodeArgs: ['--max-old-space-size=1536', '--single-threaded-gc'],
  coverageAnalysis: 'perTest',
  concurrency: 1,
  // For endless loops that the runner can't end: those at the load of a module, and asynchronous ones.
  timeoutMS: 20_000,
  reporters: process.stdout.isTTY ? ['progress'] : [],
  warnings: false,
  logLevel: 'error',
});

const brief = (code: string): string => code.replaceAll(/\s+/g, ' ').replace(/(?<=^.{70}).+/, '…');

function survivorOf(source: Source, { location, mutatorName, replacement, status }: MutantResult): { mark: string; line: string } {
  const lines = source.content.split('\n');
  const [start = 0, end = 0] = [location.start, location.end].map(
    ({ line, column }) => lines.slice(0, line - 1).reduce((sum, each) => sum + each.length + 1, 0) + column - 1,
  );
  const change = `${brief(source.content.slice(start, end))}  →  ${mutatorName === 'Statement' ? 'nothing' : brief(replacement)}`;
  return {
    mark: markOf(source, mutatorName, start, end),
    line: `${source.file}:${location.start.line}:${location.start.column}  ${change}${status === 'NoCoverage' ? '  (not reached)' : ''}`,
  };
}

async function measure(paths: readonly string[], options: Options): Promise<void> {
  const files = filesAt(paths, '.ts');
  const outside = files.find((file) => !file.startsWith('src/'));
  if (outside !== undefined) program.error(`${outside} is not below src`);
  const tests = filesAt(options.tests ?? [...new Set(files.flatMap(testFoldersOf))], '.test.ts');
  const earlier = new Set<string>(existsSync(survivorsFile) ? JSON.parse(readFileSync(survivorsFile, 'utf8')) : []);

  const stryker = await loadStryker(home);
  const sandbox = mkdtempSync(join(home, 'sandbox-'));
  process.on('exit', () => rmSync(sandbox, { recursive: true, force: true }));
  const sources = makeSandbox(root, sandbox, files);
  const tried = new Set<string>();
  const total = await plant(stryker, sources, (all) => {
    const bugs = options.survivors === true ? all.filter(({ mark }) => earlier.has(mark)) : all;
    const chosen = drawn(bugs, options.sample ?? bugs.length, options.seed);
    for (const { mark } of chosen) tried.add(mark);
    return chosen;
  });
  process.chdir(sandbox);
  const results = await stryker.run(settingsOf(sources, tests));

  const survivors = sources.flatMap((source) =>
    results
      .filter(({ fileName, status }) => fileName.endsWith(source.name) && (status === 'Survived' || status === 'NoCoverage'))
      .toSorted((a, b) => a.location.start.line - b.location.start.line)
      .map((result) => survivorOf(source, result)),
  );
  writeFileSync(survivorsFile, JSON.stringify([...[...earlier].filter((mark) => !tried.has(mark)), ...survivors.map(({ mark }) => mark)]));
  const broken = results.filter(({ status }) => status === 'RuntimeError').length;
  if (broken > 0) process.stdout.write(`${broken} bugs ended the process of the tests, and count as noticed\n`);
  const noticed = results.length - survivors.length;
  const timedOut = results.filter(({ status }) => status === 'Timeout').length;
  const score = `${noticed} of ${results.length} bugs noticed (${((100 * noticed) / results.length).toFixed(1)} %), ${timedOut} by a time-out`;
  const origin =
    results.length === total ? '' : `; chosen from ${total}${options.sample === undefined ? '' : ` with seed ${options.seed}`}`;
  process.stdout.write([...survivors.map(({ line }) => line), `${score}${origin}`, ''].join('\n'));
}

program.parse();
await measure(program.args, program.opts<Options>());
