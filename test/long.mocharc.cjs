// Both long suites in one run, so that no core waits for the end of the first. The longest files start first.
const cluster = require('./cluster.mocharc.json');
const simulation = require('./simulation.mocharc.json');

module.exports = { ...simulation, require: cluster.require, spec: [...simulation.spec, ...cluster.spec] };
