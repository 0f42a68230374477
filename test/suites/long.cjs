// Two suites in one run, so that no core waits for the end of the first.
const { cluster, sim } = require('./suites.cjs');

module.exports = { ...sim, spec: [...sim.spec, ...cluster.spec] };
