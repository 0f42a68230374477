import type { AgentId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { fenceOf } from '../../tasks/task.ts';
import { maxNoteLength, reservationBounds } from '../bounds.ts';
import { command } from '../command.ts';
import { flag, name, optional, text, texts, where, whole } from '../field.ts';
import { emitReservation, endReservation, expireReservations } from '../lapses.ts';
import { done, refused, staleGeneration, unknownAgent } from '../apply-context.ts';
import { isPattern, patternRule } from '../reservations.ts';
import { isOfOldCluster } from '../successor.ts';

/** Each beginning of a pattern is looked up. */
const patternSteps = (path: string): number => 1000 + 50 * path.length;

const { paths: most, pathLength, minMs, maxMs } = reservationBounds;

/** Gives the agent each pattern that conflicts with no other agent's reservation, and renews those that it has. */
export const reservePaths = command({
  op: 'ReservePaths',
  number: 56,
  since: 4,
  fields: {
    agent: name<AgentId>(),
    generation: whole(0),
    paths: where(texts(most, 1, pathLength), (paths) => paths.every(isPattern), patternRule),
    ttlMs: whole(minMs, maxMs),
    isShared: flag,
    why: optional(text(0, maxNoteLength)),
  },
  growth: 'work',
  subject: ({ agent }) => ({ agent }),
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: ({ paths }) => paths.reduce((steps, path) => steps + patternSteps(path), 0),
  check: 'none',
  apply(context, { agent, generation, paths, ttlMs, isShared, why }) {
    const { registry, reservations, limits, index, ts } = context;
    const known = registry.get(agent);
    if (known === undefined) return unknownAgent(agent);
    if (known.generation !== generation) return staleGeneration(known);
    if (known.state === 'down')
      return refused('stale_generation', `agent ${agent} was marked down; register it again`, { generation, state: known.state });
    const wanted = [...new Set(paths)];
    const added = wanted.filter((path) => !reservations.of(agent).has(path)).length;
    if (reservations.of(agent).size + added > limits.maxOwnReservations)
      return refused('overloaded', `an agent may have ${limits.maxOwnReservations} reservations; release some, or use wider patterns`);
    if (reservations.size + added > limits.maxReservations)
      return refused('overloaded', `the cluster keeps ${limits.maxReservations} reservations; retry when some have ended`);
    expireReservations(context);
    for (const [k, path] of wanted.entries()) {
      if (reservations.conflictOf({ agent, path, isShared }) !== undefined) continue;
      const own = reservations.of(agent).get(path);
      const isOutdated = context.version >= versionWith.recoveredReservations && own !== undefined && isOfOldCluster(own.fence, index);
      const kept = own?.isShared === isShared && !isOutdated ? own : undefined;
      // The fence of an exclusive reservation is higher than those of all that shared its files.
      if (own !== undefined && kept === undefined) endReservation(context, own, 'released');
      const reservation = { fence: kept?.fence ?? fenceOf(index, k), agent, path, isShared, why: why ?? own?.why, untilTs: ts + ttlMs };
      reservations.put(reservation);
      emitReservation(context, reservation, kept === undefined ? 'granted' : 'renewed');
    }
    return done;
  },
});
