import { failure, QuorateError } from '../../core/errors.ts';
import type { LogIndex } from '../../core/ids.ts';

/** Limit of the runs whose output is followed at once. It keeps a position short enough for a header. */
export const maxOpenRuns = 256;

/** Orders the changes of a family. The first number that differs decides. */
export type ChangeOrder = readonly number[];

export function byOrder(a: ChangeOrder, b: ChangeOrder): number {
  const at = a.findIndex((number, place) => number !== b[place]);
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? -1);
}

interface OpenRun {
  /** The bytes of its output that were told, or passed as a gap. */
  offset: number;
  /** A hash of the progress that was told last; 0 if none was. */
  progress: number;
}

/** The id of the last update. Nothing follows it. */
export const endId = 'end';

const radix = 36;

/**
 * How far a follower has come. It names only facts of the log, so any node can go on from it. As text, it is the id of
 * a server-sent event.
 *
 * Fences rise with the log. So all runs up to `fence` are told completely, except for the `open` ones.
 */
export class FollowPosition {
  /** The index at which the followed task was created. */
  readonly root: LogIndex;
  /** The last change that was told. */
  change: ChangeOrder = [];
  fence = 0;
  /** By fence, the oldest first. */
  readonly open = new Map<number, OpenRun>();

  constructor(root: LogIndex) {
    this.root = root;
  }

  /** @throws QuorateError if the text is no position. */
  static parse(text: string): FollowPosition {
    const groups = text.split('_').map((group) => group.split('.').map((digits) => Number.parseInt(digits, radix)));
    const [[root = 0, fence = 0, ...change] = [], ...runs] = groups;
    const position = new FollowPosition(root);
    position.fence = fence;
    position.change = change;
    let runFence = 0;
    for (const [distance = 0, offset = 0, progress = 0] of runs.slice(0, maxOpenRuns)) {
      runFence += distance;
      position.open.set(runFence, { offset, progress });
    }
    if (/^\w+(\.\w+)+$/.test(text) && groups.flat().every((number) => Number.isSafeInteger(number))) return position;
    throw new QuorateError(failure('invalid_argument', 'Last-Event-ID is not the id of an update; leave it out to begin again'));
  }

  toString(): string {
    const groups = [[this.root, this.fence, ...this.change]];
    let before = 0;
    for (const [fence, { offset, progress }] of this.open) {
      groups.push([fence - before, offset, progress]);
      before = fence;
    }
    return groups.map((group) => group.map((number) => number.toString(radix)).join('.')).join('_');
  }
}
