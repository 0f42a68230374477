import { SeededRandom } from '../../../src/core/random.ts';
import type { Command } from '../../../src/state/commands.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { hold } from '../../violation.ts';
import { differenceOf } from '../difference.ts';
import type { AppliedCommand, Invariant, NodeView } from '../invariant.ts';
import { contentsOf } from './contents.ts';
import { checkIndexes } from './indexes.ts';
import { maxJudged, SchedulerChecker } from './scheduler-checker.ts';

const name = 'snapshots-are-whole';

/**
 * Begins a snapshot. The returned function restores it, and checks that the copy equals the state as it was at the
 * beginning, whatever was applied since (Raft §7). Hashes can't show that: they lack what the records lack.
 */
export function beginRoundTrip(state: ClusterState): () => ClusterState {
  const expected = contentsOf(state);
  const frozen = state.freeze();
  return () => {
    const copy = ClusterState.restore(frozen.records, state.limits);
    frozen.release();
    const difference = differenceOf(contentsOf(copy), expected);
    hold(difference === undefined, name, () => `restored from index ${copy.index}, state${difference}`);
    return copy;
  };
}

/** Applies a command as the next entry of a state that no node has. */
function applyTo(state: ClusterState, command: Command): void {
  state.apply(state.index + 1, state.ts, { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command }, []);
}

/** A larger state would take too long. */
const maxRecords = 400;
/** The number of the command after which a world's snapshot is begun. */
const beginAt = 120;
/** The number of the command after which that snapshot is restored. */
const restoreAt = 136;

/** Makes a round trip amid a world's work, and one after the healing. The first copy also meets the scheduler. */
export class SnapshotsAreWhole implements Invariant {
  readonly name = name;
  #commands = 0;
  #restore: (() => ClusterState) | undefined;

  onCommand({ replica: { state } }: NodeView, { isFirst }: AppliedCommand): void {
    if (!isFirst || !(state instanceof ClusterState)) return;
    if (++this.#commands === beginAt && isSmall(state)) this.#restore = beginRoundTrip(state);
    if (this.#commands !== restoreAt || this.#restore === undefined) return;
    const copy = this.#restore();
    const random = new SeededRandom(copy.ts);
    checkIndexes(copy, random);
    if (copy.version === newestVersion && copy.tasks.live <= maxJudged)
      new SchedulerChecker(random).assignAll(copy, (command) => applyTo(copy, command));
  }

  onWhole(state: ClusterState): void {
    // The state of an earlier build may have other fields.
    if (state instanceof ClusterState && isSmall(state)) beginRoundTrip(state)();
  }
}

const isSmall = ({ keys, tasks, sessions, idempotency }: ClusterState): boolean =>
  keys.size + tasks.size + sessions.results + idempotency.size <= maxRecords;
