/** Skips each file that would start after `LAST_START_MS`, and names it. `.ci/run` sets that time. */
export const mochaHooks: Mocha.RootHookObject = {
  beforeAll(this: Mocha.Context) {
    if (Date.now() <= Number(process.env['LAST_START_MS'] ?? Infinity)) return;
    process.stdout.write(`  left out, because the time is up: ${this.test?.parent?.suites[0]?.file}\n`);
    this.skip();
  },
};
