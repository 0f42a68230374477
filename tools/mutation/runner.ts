// A test runner for Stryker, whose own can't load mocha 12. It runs in a process that Stryker starts, in the sandbox.
// It tries first the tests that have noticed the last bugs, and needs no new process after an endless loop.

import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { Script } from 'node:vm';
import { configureGlobal } from 'fast-check';
import Mocha from 'mocha';
import { firstSeed } from '../../test/support/seeds.ts';

/** Stryker's code in the sources counts its coverage in this global object. */
const counts = '__stryker__';
const shared = globalThis as typeof globalThis & {
  [counts]?: { currentTestId?: string | undefined; mutantCoverage?: unknown };
  plantedBug?: number;
  limitedJob?: () => void;
};
const counted = (shared[counts] ??= {});

/** Stryker's checks make hot code several times slower. Once the coverage is known, comparing numbers is enough. */
const withoutCounting = (source: string): string =>
  source.replaceAll(/stryMutAct_\w+\("(\d+)"\)/g, '(plantedBug === $1)').replaceAll(/stryCov_\w+\("[^)]*\)/g, '0');

/** The project's modules are loaded again under each number. */
let loads = 0;
let isCounting = false;
const sandbox = pathToFileURL('dist/').href;
registerHooks({
  resolve(name, context, next) {
    const found = next(name, context);
    return found.url.startsWith(sandbox) ? { ...found, url: `${found.url}?${loads}` } : found;
  },
  load(url, context, next) {
    const found = next(url, context);
    return url.startsWith(`${sandbox}src/`) && !isCounting
      ? { ...found, source: withoutCounting(readFileSync(new URL(url), 'utf8')) }
      : found;
  },
});

// Any failure will do, so no time goes into making it smaller.
configureGlobal({ seed: firstSeed, endOnFailure: true });

/** The quick tests of each file that has been loaded under the present number. */
const loaded = new Map<string, Mocha.Test[]>();

function unload(): void {
  loads++;
  loaded.clear();
}

async function testsOf(file: string): Promise<Mocha.Test[]> {
  const known = loaded.get(file);
  if (known !== undefined) return known;
  const mocha = new Mocha({ timeout: 0 });
  mocha.suite.emit('pre-require', globalThis, file, mocha);
  await import(pathToFileURL(file).href);
  const tests: Mocha.Test[] = [];
  mocha.suite.eachTest((test) => void (test.isPending() || test.fullTitle().includes('@slow') || tests.push(test)));
  loaded.set(file, tests);
  return tests;
}

const limited = new Script('limitedJob()');

/** Resolves to the error, if there is one. The time limit ends synchronous code only; Stryker has one for the rest. */
const attempt = (step: Mocha.Runnable, limitMs: number): Promise<unknown> =>
  new Promise((resolve) => {
    shared.limitedJob = () => step.run(resolve);
    limited.runInThisContext({ timeout: limitMs });
  }).catch((error: unknown) => error);

/** The test between all hooks of its suites. */
function stepsOf(test: Mocha.Test): Mocha.Runnable[] {
  let steps: Mocha.Runnable[] = [test];
  for (let suite = test.parent; suite !== undefined; suite = suite.parent) {
    const hooks = suite as Mocha.Suite & { getHooks(name: string): Mocha.Hook[] };
    const [before = [], after = []] = [
      ['beforeAll', 'beforeEach'],
      ['afterEach', 'afterAll'],
    ].map((names) => names.flatMap((name) => hooks.getHooks(name)));
    steps = [...before, ...steps, ...after];
  }
  return steps;
}

async function errorOf(test: Mocha.Test, limitMs: number): Promise<unknown> {
  let error: unknown;
  for (const step of stepsOf(test)) {
    const failure = await attempt(step, limitMs);
    error ??= failure;
  }
  return error;
}

interface MutantRun {
  readonly activeMutant: { readonly id: string };
  /** The tests that reach the bug; undefined if it is reached while the modules load. */
  readonly testFilter?: readonly string[];
  readonly reloadEnvironment: boolean;
}

const noBug = -1;
/** A test that takes longer keeps its place behind the cheap ones, however much it notices. */
const cheapMs = 20;

interface TestRecord {
  readonly file: string;
  readonly place: number;
  readonly name: string;
  readonly ms: number;
  /** The number of the last run in which the test failed. */
  failedIn: number;
}

class Runner {
  static readonly inject = ['options'];
  readonly #files: readonly string[];
  /** A test's place in this list is its id. */
  #records: TestRecord[] = [];
  #runs = 0;

  constructor(options: { quickTests: readonly string[] }) {
    this.#files = options.quickTests;
  }

  capabilities(): object {
    return { reloadEnvironment: true };
  }

  /** Measures the tests. Stryker's limit for the time of a bug doesn't run yet. */
  async init(): Promise<void> {
    this.#records = await this.#runAll();
  }

  async dryRun(): Promise<object> {
    isCounting = true;
    counted.currentTestId = undefined;
    const tests = (await this.#runAll()).map(({ name, ms }, id) => ({ id: String(id), name, timeSpentMs: ms, status: 0 }));
    isCounting = false;
    unload();
    return { status: 'complete', tests, mutantCoverage: counted.mutantCoverage };
  }

  async mutantRun(run: MutantRun): Promise<object> {
    const isAtLoad = run.testFilter === undefined;
    if (run.reloadEnvironment || isAtLoad) unload();
    for (const record of this.#orderFor(run)) {
      shared.plantedBug = Number(run.activeMutant.id);
      const error = await errorOfRecord(record);
      if (error === undefined) continue;
      // An earlier bug may have spoiled what tests share. Then this test fails without any bug, too.
      shared.plantedBug = noBug;
      if (!isAtLoad && !run.reloadEnvironment && (await errorOfRecord(record)) !== undefined)
        return this.mutantRun({ ...run, reloadEnvironment: true });
      if (record.ms < cheapMs) record.failedIn = ++this.#runs;
      return isTimeOut(error) ? { status: 'timeout' } : killed(error);
    }
    return { status: 'survived', nrOfTests: 1 };
  }

  /** If all files must be loaded again, the tests go file by file, so that an early failure saves most loads. */
  #orderFor({ testFilter }: MutantRun): TestRecord[] {
    const reaching = testFilter?.flatMap((id) => this.#records[Number(id)] ?? []) ?? this.#records;
    const order = reaching.toSorted((a, b) => b.failedIn - a.failedIn || a.ms - b.ms);
    if (testFilter !== undefined) return order;
    return [...new Set(order.map(({ file }) => file))].flatMap((file) => order.filter((record) => record.file === file));
  }

  /** Loads all tests again, and runs them without a bug. */
  async #runAll(): Promise<TestRecord[]> {
    shared.plantedBug = noBug;
    unload();
    for (const file of this.#files) await testsOf(file);
    const records: TestRecord[] = [];
    for (const [file, tests] of loaded)
      for (const [place, test] of tests.entries()) {
        counted.currentTestId = String(records.length);
        const name = test.fullTitle();
        const startMs = processorMs();
        const error = await errorOf(test, 60_000);
        if (error !== undefined) throw new Error(`"${name}" fails without a bug: ${inspect(error)}`);
        records.push({ file, place, name, ms: processorMs() - startMs, failedIn: 0 });
      }
    return records;
  }
}

function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

const isTimeOut = (error: unknown): boolean => (error as { code?: unknown } | undefined)?.code === 'ERR_SCRIPT_EXECUTION_TIMEOUT';

/** A time-out counts as noticed, so it holds only if the test has had the processor. Otherwise it gets more time. */
async function errorOfRecord({ file, place, ms }: TestRecord): Promise<unknown> {
  const allowedMs = Math.ceil(300 + 20 * ms);
  try {
    const test = (await testsOf(file))[place];
    if (test === undefined) return undefined;
    for (let limitMs = 2 * allowedMs; ; limitMs *= 3) {
      const startMs = processorMs();
      const error = await errorOf(test, limitMs);
      if (!isTimeOut(error) || processorMs() - startMs >= allowedMs) return error;
    }
  } catch (error) {
    return error;
  }
}

const killed = (error: unknown): object => ({
  status: 'killed',
  killedBy: [],
  nrOfTests: 1,
  failureMessage: error instanceof Error ? error.message : '',
});

export const strykerPlugins = [{ kind: 'TestRunner', name: 'quick', injectableClass: Runner }];
