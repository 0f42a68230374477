import type { LogIndex } from '../../core/ids.ts';
import type { Replication } from '../../wire/replication.ts';
import type { Context } from '../context.ts';
import { ticksPerHeartbeat } from '../replica-options.ts';

/** The entries after the previous mark, up to `index`, were committed between these times. */
interface Mark {
  index: LogIndex;
  readonly atMs: number;
  untilMs: number;
}

/** More than remain after marks are merged, even if the leader has served for years. */
const maxMarks = 2048;
/** A mark spans at most this part of its age, so a lag is overstated by no more. */
const precision = 1 / 16;

/** When this leader committed which index, so that it can tell how far a member is behind in time. */
export class CommitTimes {
  #marks: Mark[] = [];

  get size(): number {
    return this.#marks.length;
  }

  note(index: LogIndex, nowMs: number): void {
    const last = this.#marks.at(-1);
    if (last !== undefined && (nowMs - last.atMs < 1 || index <= last.index)) last.index = Math.max(last.index, index);
    else if (this.#marks.push({ index, atMs: nowMs, untilMs: nowMs }) >= maxMarks) this.#merge(nowMs);
  }

  clear(): void {
    this.#marks = [];
  }

  /** Time since the first entry after `index` was committed, or since this leader began; 0 if there is none. */
  ageAfter(index: LogIndex, nowMs: number): number {
    return Math.ceil(nowMs - (this.#marks.find((mark) => mark.index > index)?.atMs ?? nowMs));
  }

  #merge(nowMs: number): void {
    const kept: Mark[] = [];
    for (const mark of this.#marks) {
      const last = kept.at(-1);
      if (last === undefined || mark.untilMs - last.atMs > (nowMs - mark.untilMs) * precision) kept.push(mark);
      else {
        last.index = mark.index;
        last.untilMs = mark.untilMs;
      }
    }
    this.#marks = kept;
  }
}

/** The leader's view of how far each member has come. */
export function replicationOf({ raft, heartbeatMs }: Context, times: CommitTimes, nowMs: number): Replication {
  const { id, term, commitIndex, lastIndex, progress } = raft.status();
  const members = [...progress].map(([node, { state, match, silentTicks }]) => ({
    node,
    state,
    match,
    lagMs: times.ageAfter(match, nowMs),
    silentMs: node === id ? 0 : Math.round((silentTicks * heartbeatMs) / ticksPerHeartbeat),
  }));
  return { leader: id, term, commitIndex, lastIndex, members };
}
