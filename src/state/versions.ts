import { failure, type Failure } from '../core/errors.ts';

/**
 * The state version defines how `apply` treats a log: the commands, fields, limits and rules that it knows. It is part
 * of the state, so all members change it at the same point in the log. Every change of what `apply` does needs a new
 * version. That includes bug fixes, and the text of a rejection, because sessions store it. All changes of one release
 * share one version.
 *
 * | version | release | changes |
 * |---|---|---|
 * | 1 | 0.1.0 | |
 * | 2 | none | attempts, results, dead tasks, members and assignments |
 * | 3 | none | queues, gates, strategies, groups and schedules |
 * | 4 | none | messages, reservations and the handle key |
 * | 5 | 1.0.0 | keys with a time to live, and the layout of the voters |
 * | 6 | 1.1.0 | rests of agents, timeouts of attempts, ended tasks by queue, and the history |
 * | 7 | 1.2.0 | retries of steps, and clean-up tasks |
 * | 8 | 1.3.0 | locks, and the rights of landings and of revoked machines |
 * | 9 | 1.4.0 | locks are broken and kept; breakers by task; seats after a breaker; lost agents are forgotten |
 * | 10 | 2.0.0 | dead tasks and messages stay; budgets need reports; changes stay in their repository; waits combine |
 *
 * Only builds between 0.1.0 and 1.0.0 ended at version 2, 3 or 4.
 *
 * Each command in `commands` declares the version that has added it, and each later field its own, as `since`.
 * `src/core/state-rules.ts` names the rules that differ between versions.
 */
export const newestVersion = 10;

/**
 * The oldest state version at which a node serves clients: that of the previous release. Below it, a node only replays
 * its log and elects a leader, which raises the version to the floor. So only replay and snapshots need older rules.
 */
export const floorVersion = newestVersion - 1;

/** Why a node serves no client yet, if its state is below the floor. */
export function floorRefusal(version: number): Failure | undefined {
  if (version >= floorVersion) return undefined;
  const why = `this node has state version ${version}, and serves from ${floorVersion} on, which begins once all voters run this release`;
  return failure('unavailable', `${why}; if a voter is dead, run quorate upgrade finish --without NAME`);
}

/** Why a command is rejected while not all members know it. */
export const upgradeNeeded = (op: string, needed: number, version: number): Failure =>
  failure(
    'upgrade_unfinished',
    `${op} needs state version ${needed} and the cluster is at ${version}: upgrade every node, then run quorate upgrade finish`,
    { needed, version },
  );

/** Thrown for a state that is intact, but was written by a later release. */
export class LaterState extends RangeError {}

/**
 * The error of a node that reads data of a later release. It has written nothing in response, so the later release can
 * continue in the same directory.
 */
export const upgradeThis = (what: string, detail: string): string =>
  `this release can't ${what}: ${detail}. The cluster has been upgraded to a later release: start this node with that release, in the same data directory`;
