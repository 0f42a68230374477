// A test runner for Stryker, whose own can't load mocha 12. It runs in a process that Stryker starts, in the sandbox.
// It tries first the tests that have noticed the last bugs, and needs no new process after an endless loop.

import * as modules from 'node:module';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { Script } from 'node:vm';
import { configureGlobal } from 'fast-check';
import Mocha from 'mocha';
import { firstSeed } from '../seeds.ts';

/** The types of Node.js 20 lack this function. */
const recent = modules as typeof modules & {
  registerHooks(hooks: {
    resolve(name: string, context: unknown, next: (name: string, context: unknown) => { url: string }): unknown;
    load(url: string, context: unknown, next: (url: string, context: unknown) => { source: unknown }): unknown;
  }): void;
};

/** Stryker's code in the sources counts its coverage in this global object. */
const counts = '__stryker__';
const shared = globalThis as typeof globalThis & {
  [counts]?: { currentTestId?: string | undefined; mutantCoverage?: unknown };
  plantedBug?: number;
  limitedJob?: () => void;
};
const counted = (shared[counts] ??= {});

/** Stryker's checks make hot code several times slower. Once the coverage is known, a comparison of numbers is enough. */
const withoutCounting = (source: string): string =>
  source.replaceAll(/stryMutAct_\w+\("(\d+)"\)/g, '(plantedBug === $1)').replaceAll(/stryCov_\w+\("[^)]*\)/g, '0');

/** The project's modules are loaded anew under each number. Load 1 counts the coverage. */
let loads = 0;
const sandbox = pathToFileURL('dist/').href;
recent.registerHooks({
  resolve(name, context, next) {
    const found = next(name, context);
    return found.url.startsWith(sandbox) ? { ...found, url: `${found.url}?${loads}` } : found;
  },
  load(url, context, next) {
    const found = next(url, context);
    return url.startsWith(`${sandbox}src/`) && loads > 1 ? { ...found, source: withoutCounting(String(found.source)) } : found;
  },
});

// Any failure will do, so no time goes into making it smaller.
configureGlobal({ seed: firstSeed, endOnFailure: true });

async function loadTests(files: readonly string[]): Promise<Mocha.Test[]> {
  loads++;
  const mocha = new Mocha({ timeout: 0 });
  await import(`${sandbox}src/core/polyfill.js`);
  for (const file of files) {
    mocha.suite.emit('pre-require', globalThis, file, mocha);
    await import(pathToFileURL(file).href);
  }
  const tests: Mocha.Test[] = [];
  mocha.suite.eachTest((test) => void (test.isPending() || test.fullTitle().includes('@slow') || tests.push(test)));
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

class Runner {
  static readonly inject = ['options'];
  readonly #files: readonly string[];
  #tests: Mocha.Test[] = [];
  /** The time of each test, and the number of the last run in which it failed. */
  readonly #records = new Map<number, { ms: number; failedIn: number }>();
  #runs = 0;

  constructor(options: { quickTests: readonly string[] }) {
    this.#files = options.quickTests;
  }

  capabilities(): object {
    return { reloadEnvironment: true };
  }

  async dryRun(): Promise<object> {
    const tests: object[] = [];
    for (const [id, test] of (await loadTests(this.#files)).entries()) {
      counted.currentTestId = String(id);
      const startMs = performance.now();
      const error = await errorOf(test, 60_000);
      const result = error === undefined ? { status: 0 } : { status: 1, failureMessage: inspect(error) };
      tests.push({ id: String(id), name: test.fullTitle(), timeSpentMs: performance.now() - startMs, ...result });
    }
    return { status: 'complete', tests, mutantCoverage: counted.mutantCoverage };
  }

  async mutantRun(run: MutantRun): Promise<object> {
    const { activeMutant, testFilter, reloadEnvironment } = run;
    if (this.#records.size === 0) await this.#time();
    shared.plantedBug = Number(activeMutant.id);
    try {
      if (reloadEnvironment) this.#tests = await loadTests(this.#files);
    } catch (error) {
      return killed(error);
    }
    const ids = new Set(testFilter?.map(Number) ?? this.#tests.keys());
    const order = [...this.#records].filter(([id]) => ids.has(id)).toSorted(([, a], [, b]) => b.failedIn - a.failedIn || a.ms - b.ms);
    for (const [id, record] of order) {
      const test = this.#tests[id];
      // A time-out counts as noticed, so a busy machine must not cause one.
      const limitMs = Math.ceil(1000 + 20 * record.ms);
      const error = test && (await errorOf(test, limitMs));
      if (test === undefined || error === undefined) continue;
      // An earlier bug may have spoiled what tests share. Then this test fails without any bug, too.
      shared.plantedBug = noBug;
      if (!reloadEnvironment && (await errorOf(test, limitMs)) !== undefined) return this.mutantRun({ ...run, reloadEnvironment: true });
      if (record.ms < cheapMs) record.failedIn = ++this.#runs;
      return (error as { code?: unknown }).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT' ? { status: 'timeout' } : killed(error);
    }
    return { status: 'survived', nrOfTests: order.length };
  }

  /** Runs all tests without a bug and without counting. */
  async #time(): Promise<void> {
    shared.plantedBug = noBug;
    loads = Math.max(loads, 1);
    this.#tests = await loadTests(this.#files);
    for (const [id, test] of this.#tests.entries()) {
      const startMs = performance.now();
      const error = await errorOf(test, 60_000);
      if (error !== undefined) throw new Error(`"${test.fullTitle()}" fails without a bug`, { cause: error });
      this.#records.set(id, { ms: performance.now() - startMs, failedIn: 0 });
    }
  }
}

const killed = (error: unknown): object => ({
  status: 'killed',
  killedBy: [],
  nrOfTests: 1,
  failureMessage: error instanceof Error ? error.message : '',
});

export const strykerPlugins = [{ kind: 'TestRunner', name: 'quick', injectableClass: Runner }];
