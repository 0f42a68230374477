// `npm run test:exhaustive [-- --small] [-- --bug NAME]`: searches every situation within its small bounds, and then
// within its large ones. `--bug` plants a bug of `sim/mutants` first. docs/internals/exhaustive.md explains the check.

import { parseArgs } from 'node:util';
import { openBuild } from './open-build.ts';
import { faultOf, sayBounds, sayCounts, sayNumber } from './report.ts';
import { search } from './search.ts';
import { situations } from './situations.ts';

const { values } = parseArgs({ options: { small: { type: 'boolean' }, bug: { type: 'string' } } });
const build = await openBuild(values.bug);
const say = (text: string): void => void process.stdout.write(`${text}\n`);

/** Returns false at the first violation. A missed goal fails too, but a later situation may still show its cause. */
function passes(size: 'small' | 'large'): boolean {
  say(`The ${size} bounds. Three nodes; each message may arrive at any later time, repeatedly, or never.\n`);
  const began = process.cpuUsage();
  let states = 0;
  let misses = 0;
  for (const situation of situations) {
    say(sayBounds(situation, situation[size]));
    const outcome = search(build, situation, situation[size]);
    const fault = faultOf(outcome);
    say(`${sayCounts(outcome)}\n${fault === undefined ? '' : `\n${fault}\n`}`);
    if (outcome.failure !== undefined) return false;
    states += outcome.states;
    if (fault !== undefined) misses++;
  }
  const { user, system } = process.cpuUsage(began);
  const seconds = Math.round((user + system) / 1e6);
  say(`No violation in ${sayNumber(states)} states of ${situations.length} situations, in ${seconds} s of processor time.\n`);
  if (misses > 0) say(`FAILED: a goal was not reached in ${misses} of them.`);
  return misses === 0;
}

process.exitCode = passes('small') && (values.small === true || passes('large')) ? 0 : 1;
