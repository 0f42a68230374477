// Both long suites in one run, so that no core waits for the end of the first. The longest file starts first.
const { readdirSync } = require('node:fs');
const cluster = require('./cluster.mocharc.json');
const simulation = require('./simulation.mocharc.json');

function filesOf(pattern) {
  const folder = /^(.*?)\/[*!]/.exec(pattern)?.[1];
  if (folder === undefined) return pattern;
  return readdirSync(folder, { recursive: true }).flatMap((name) => (name.endsWith('.test.js') ? `${folder}/${name}` : []));
}

const spec = [...new Set([...simulation.spec, ...cluster.spec].flatMap(filesOf))];

module.exports = { ...simulation, require: cluster.require, spec };
