import { setFlagsFromString } from 'node:v8';
import { limitOldGrowth } from './old-generation.ts';
import type { StartedNode } from './started.ts';
import { limitYoungGeneration } from './young-generation.ts';

/** From this number of agents on, a node's memory counts for more than the time of its collector. */
const fleetAgents = 1000;

/** A flag may vanish or change in any release, so only the release that was measured is tuned. */
const isTuned = process.versions.node.startsWith('26.');

/** Sets the flags of V8 that stay the same for a node's whole life. */
export function setFixedFlags(): void {
  if (!isTuned) return;
  // A request lives for a commit. V8 takes that for long, and would put all later ones where it rarely collects.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // A node runs most of its code only once a turn. By default, V8's quick compiler Maglev waits for many more calls.
  setFlagsFromString('--invocation-count-for-maglev=100 --minimum-invocations-after-ic-update=100');
}

/** Sets those flags, and changes others with the node's load. */
export function tuneV8({ agents }: StartedNode): void {
  if (!isTuned) return;
  setFixedFlags();
  collectEarlyForFleets(agents);
  limitYoungGeneration();
}

/**
 * V8 lets the heap grow to four times its content before it collects. That suits a backlog. But the heartbeats of a
 * fleet leave old garbage all day, and would take a gigabyte.
 */
function collectEarlyForFleets(agents: () => number): void {
  let percent = 0;
  setInterval(() => {
    const wanted = agents() >= fleetAgents ? 25 : 0;
    if (wanted !== percent) limitOldGrowth(wanted);
    percent = wanted;
  }, 3000).unref();
}
