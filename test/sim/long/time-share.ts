import { commitNumber } from '../seeds.ts';

/**
 * Gives the tests of a suite an amount of time: once it is up, no further one begins. The commit says which comes
 * first, so that each runs others. `SIMULATE_SECONDS=3600` runs all. Call it after the last `it`.
 */
export function shareTime(suite: Mocha.Suite, seconds: number): void {
  let endMs = Infinity;
  suite.beforeAll(() => {
    suite.tests.push(...suite.tests.splice(0, commitNumber() % suite.tests.length));
    endMs = performance.now() + 1000 * Number(process.env['SIMULATE_SECONDS'] ?? seconds);
  });
  suite.beforeEach(function () {
    if (performance.now() > endMs) this.skip();
  });
}
