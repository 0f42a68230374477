// Mocha's settings for each suite. A test belongs to exactly one, by its folder and its title:
//
//   cluster  the folders whose tests need real processes and sockets
//   sim      the folder of long simulations
//   soak     any other test with `@slow` and `@soak` in its title, which CI leaves out
//   slow     any other test with `@slow` in its title, or in that of a `describe` around it
//   unit     the rest, which `npm test` runs
//
// Mark a test as slow if it takes more than about half a second of processor time.
const { readdirSync } = require('node:fs');
const { join } = require('node:path');

// The sources are listed, because the compiler leaves the output of a deleted test behind.
const files = readdirSync(join(__dirname, '..'), { recursive: true })
  .filter((name) => name.endsWith('.test.ts'))
  .map((name) => `dist/test/${name.replace(/ts$/, 'js')}`)
  .toSorted();
const filesIn = (...folders) => folders.flatMap((folder) => files.filter((file) => file.startsWith(`dist/test/${folder}/`)));

const clusterFiles = filesIn('end-to-end', 'attacks', 'transport/hosts', 'api');
// The longest file starts first, so that no core waits for it at the end.
const simFiles = [...new Set(['dist/test/sim/long/scenarios.test.js', ...filesIn('sim/long')])];
const otherFiles = files.filter((file) => !clusterFiles.includes(file) && !simFiles.includes(file));

const setUp = ['dist/test/support/seeds.js'];
const nodeOptions = ['enable-source-maps', 'min-semi-space-size=64', 'max-semi-space-size=64'];
const shared = {
  require: [...setUp, 'dist/test/support/leaks.js', 'dist/test/support/processes/daemon-logs.js'],
  'node-option': nodeOptions,
  parallel: true,
  jobs: 2,
  timeout: 600_000,
  reporter: 'spec',
};

module.exports = {
  cluster: { ...shared, spec: clusterFiles, timeout: 60_000 },
  sim: { ...shared, spec: simFiles },
  soak: { ...shared, spec: otherFiles, grep: '^(?=[^]*@soak)[^]*@slow' },
  slow: { ...shared, spec: otherFiles, grep: '^(?![^]*@soak)[^]*@slow' },
  unit: {
    ...shared,
    spec: otherFiles,
    grep: '^(?![^]*@slow)',
    require: setUp,
    // Short tests end before inlining has paid for the compiler's time, and no core is free for the collector.
    'node-option': [...nodeOptions, 'no-turbo-inlining', 'single-threaded-gc'],
    timeout: 60_000,
    reporter: 'dot',
  },
};
