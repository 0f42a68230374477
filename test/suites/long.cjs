// Two suites in one run, so that no core waits for the end of the first. Tests with `@soak` in their title are left
// to `test:sim` and `test:cluster`.
const { cluster, sim } = require('./suites.cjs');

module.exports = { ...sim, spec: [...sim.spec, ...cluster.spec], grep: '^(?![^]*@soak)' };
