// The tests of `npm test`: all that the two long suites don't have.
const cluster = require('./test/cluster.mocharc.json');
const simulation = require('./test/simulation.mocharc.json');

module.exports = {
  spec: 'dist/test/**/*.test.js',
  ignore: [...cluster.spec, ...simulation.spec],
  'node-option': simulation['node-option'],
  require: ['dist/src/core/polyfill.js'],
  parallel: true,
  jobs: 2,
  timeout: 60_000,
  reporter: 'dot',
};
