// Both long suites in one run, so that no core waits for the end of the first. The longest file starts first.
const { readdirSync } = require('node:fs');
const { commitNumber } = require('../dist/test/sim/seeds.js');
const cluster = require('./cluster.mocharc.json');
const simulation = require('./simulation.mocharc.json');

function filesOf(pattern) {
  const folder = /^(.*?)\/[*!]/.exec(pattern)?.[1];
  if (folder === undefined) return pattern;
  return readdirSync(folder).flatMap((name) => (name.endsWith('.test.js') ? `${folder}/${name}` : []));
}

const [longest, ...others] = new Set([...simulation.spec, ...cluster.spec].flatMap(filesOf));
const quick = others.filter((file) => /^dist\/test\/(api|transport)\//.test(file));
const slow = others.filter((file) => !quick.includes(file));
// With a time limit, a slow machine leaves out the last files. The commit says which of the slow ones those are.
slow.push(...slow.splice(0, commitNumber() % slow.length));
const spec = process.env.LAST_START_MS === undefined ? [longest, ...others] : [longest, ...quick, ...slow];

module.exports = { ...simulation, require: [...cluster.require, 'dist/test/time-limit.js'], spec };
