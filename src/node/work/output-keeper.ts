import { AgingMap } from '../../core/aging-map.ts';
import type { TaskId } from '../../core/ids.ts';
import type { Clock } from '../../core/time.ts';
import { TokenBucket } from '../../core/token-bucket.ts';
import { maxOutputBytes, maxOutputHeadBytes } from '../../state/bounds.ts';
import type { CommandOf } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';
import { historyModeOf } from '../../tasks/keeping.ts';
import { indexOfFence, isHeld, type Task } from '../../tasks/task.ts';
import { AttemptOutput } from '../../wire/attempt-output.ts';
import { noOutput, offsetAfter, type OutputPiece, pieceOf, textOfPiece } from '../../wire/output.ts';

interface KeeperPorts {
  readonly state: () => Pick<ClusterState, 'version' | 'index' | 'tasks' | 'queues'>;
  /** Gives the log a command, and calls back with false if it may not have arrived there. */
  readonly propose: (command: CommandOf<'KeepOutput'>, done: (isApplied: boolean) => void) => void;
  /** True while the node sends its clients away before it stops. Then no output waits for more. */
  readonly isDraining?: () => boolean;
  /** While it is true, first pieces wait too, and short pieces go only with every few ticks, in one entry. */
  readonly isCrowded?: () => boolean;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** Output that an agent sends. Without `offset`, it follows what this node has. */
export interface WrittenOutput {
  readonly offset?: number | undefined;
  readonly text: string;
}

/** The way of an attempt's output into the log. One piece is in flight at a time. */
type Phase =
  /** A short piece waits for more, unless the attempt has ended. */
  | { readonly is: 'gathering'; readonly untilMs: number }
  | { readonly is: 'proposing' }
  | { readonly is: 'failed'; readonly untilMs: number };

type Origin = Pick<Task, 'createdIndex' | 'queue'>;

interface Written {
  readonly task: TaskId;
  readonly fence: number;
  readonly output: AttemptOutput;
  /** Noted while the state has the task, which may leave it before its last words are in the log. */
  origin?: Origin | undefined;
  /** The log needs nothing more before this offset. */
  loggedEnd: number;
  phase: Phase;
  /** When a reader last asked for it. */
  readMs?: number;
}

/** Limit of the output in a node's memory. */
const maxTotalBytes = 32 * 1024 * 1024;
/** Each attempt counts as this many bytes more. */
const attemptBytes = 512;
const gatherMs = 5000;
const retryMs = 1000;
/** How long output counts as watched after a read. */
const watchedMs = 10_000;
/** The time between two looks of a crowded node at all output. */
const crowdedTickMs = 500;
/** Limit of the output that a node proposes, so that the log has room for work. */
const bytesPerSecond = 2 * 1024 * 1024;
/** Each command counts as this many bytes more. */
const commandBytes = 128;

/**
 * The output that agents have sent to this node. It goes into the log, and so into the history of every node: the first
 * piece at once, then every 5 s, at 64 KiB, and when the attempt ends, however it ends. It also stays in memory for
 * readers, until newer output needs the room.
 */
export class OutputKeeper {
  readonly #ports: KeeperPorts;
  /** By fence, the one that was written longest ago first. */
  readonly #written = new AgingMap<number, Written>();
  /** Those of which the log may need more. */
  readonly #unlogged = new Map<number, Written>();
  readonly #rate: TokenBucket;
  #totalBytes = 0;
  #tickedMs = 0;

  constructor(ports: KeeperPorts) {
    this.#ports = ports;
    this.#rate = new TokenBucket({ perSecond: bytesPerSecond, burst: bytesPerSecond }, ports.clock.monotonicMs());
  }

  get isIdle(): boolean {
    return this.#unlogged.size === 0;
  }

  write(task: TaskId, fence: number, { offset, text }: WrittenOutput): void {
    const firstWaitMs = this.#ports.isCrowded?.() === true ? gatherMs : 0;
    const phase = { is: 'gathering', untilMs: this.#ports.clock.monotonicMs() + firstWaitMs } as const;
    const written = this.#take(fence) ?? { task, fence, output: new AttemptOutput(), loggedEnd: 0, phase };
    written.output.add(pieceOf(offset ?? written.output.end, text));
    this.#unlogged.set(fence, written);
    this.#put(written);
    while (this.#totalBytes > maxTotalBytes) this.#evict(this.#written.oldest ?? fence);
    this.advance(fence);
  }

  /** Up to 64 KiB of what this node has from an offset on. */
  pieceFrom(fence: number, from: number): OutputPiece {
    const written = this.#written.get(fence);
    if (written === undefined) return noOutput;
    written.readMs = this.#ports.clock.monotonicMs();
    return written.output.pieceFrom(from);
  }

  isWatched(fence: number): boolean {
    const readMs = this.#written.get(fence)?.readMs;
    return readMs !== undefined && this.#ports.clock.monotonicMs() < readMs + watchedMs;
  }

  tick(): void {
    if (this.isIdle) return;
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.#ports.isCrowded?.() === true && nowMs < this.#tickedMs + crowdedTickMs) return;
    this.#tickedMs = nowMs;
    for (const fence of this.#unlogged.keys()) this.#advance(fence, 0);
  }

  /** For a node that drains: proposes all that the log keeps. Returns true once none of it is on its way. */
  flush(): boolean {
    for (const fence of this.#unlogged.keys()) this.#advance(fence, 0);
    const isLimited = this.#rate.waitMs(this.#ports.clock.monotonicMs()) > 0;
    return this.#unlogged.values().every(({ phase }) => !isLimited && phase.is !== 'proposing');
  }

  /** Proposes the next piece of this attempt's output, if it is due. */
  advance(fence: number): void {
    const waitsForTick = this.#ports.isCrowded?.() === true && this.#ports.isDraining?.() !== true;
    this.#advance(fence, waitsForTick ? maxOutputBytes : 0);
  }

  #advance(fence: number, minBytes: number): void {
    const written = this.#unlogged.get(fence);
    const state = this.#ports.state();
    // The leader has confirmed the fence, but this node may be behind.
    if (written === undefined || state.index < indexOfFence(fence)) return;
    const task = state.tasks.get(written.task);
    const origin = (written.origin ??= task && { createdIndex: task.createdIndex, queue: task.queue });
    const nowMs = this.#ports.clock.monotonicMs();
    const step = origin && this.#stepOf(written, origin, nowMs);
    if (origin === undefined || step === 'done') this.#unlogged.delete(fence);
    else if (step === 'propose' && written.output.end - written.loggedEnd >= minBytes && this.#rate.waitMs(nowMs) === 0)
      this.#propose(written, origin);
  }

  #stepOf({ task, fence, output, loggedEnd, phase }: Written, origin: Origin, nowMs: number): 'propose' | 'wait' | 'done' {
    if (phase.is === 'proposing' || (phase.is === 'failed' && nowMs < phase.untilMs)) return 'wait';
    if (loggedEnd >= output.end) return 'done';
    const mode = historyModeOf(this.#ports.state(), origin);
    const outcome = this.#outcomeOf(task, fence);
    const isKept = mode === 'all' || (mode === 'failures' && outcome === 'no success');
    if (outcome !== 'open') return isKept ? 'propose' : 'done';
    // Beyond the first 4 MiB, only the attempt's end tells which bytes are the last.
    if (!isKept || loggedEnd >= maxOutputHeadBytes) return 'wait';
    const isDue = nowMs >= phase.untilMs || output.end - loggedEnd >= maxOutputBytes;
    return isDue || this.#ports.isDraining?.() === true ? 'propose' : 'wait';
  }

  #outcomeOf(id: TaskId, fence: number): 'open' | 'success' | 'no success' {
    const { tasks } = this.#ports.state();
    const task = tasks.get(id);
    const state = task === undefined ? tasks.purged(id)?.state : task.fence === fence ? task.state : undefined;
    return state === 'succeeded' ? 'success' : state !== undefined && isHeld(state) ? 'open' : 'no success';
  }

  #propose(written: Written, origin: Origin): void {
    const { task, fence } = written;
    const piece = written.output.pieceFrom(written.loggedEnd);
    // A rest may be as old as the piece, so it must not wait again.
    const waitMs = offsetAfter(piece) < written.output.end ? 0 : gatherMs;
    written.phase = { is: 'proposing' };
    this.#rate.spend(commandBytes + piece.bytes.length);
    this.#ports.propose({ op: 'KeepOutput', task, fence, ...origin, offset: piece.offset, text: textOfPiece(piece) }, (isApplied) => {
      const nowMs = this.#ports.clock.monotonicMs();
      if (isApplied) written.loggedEnd = offsetAfter(piece);
      written.phase = isApplied ? { is: 'gathering', untilMs: nowMs + waitMs } : { is: 'failed', untilMs: nowMs + retryMs };
      // It goes to the end of the line, so that one long output doesn't use up the rate.
      if (this.#unlogged.delete(fence)) this.#unlogged.set(fence, written);
      this.advance(fence);
    });
  }

  /** Output that the log still needs loses its head first, and then its text. Its length tells readers of the loss. */
  #evict(fence: number): void {
    const written = this.#take(fence);
    if (written === undefined || !this.#unlogged.has(fence)) return;
    const { output } = written;
    if (output.size === 0) return void this.#unlogged.delete(fence);
    if (output.size > maxOutputBytes) output.dropHead();
    else output.dropBefore(output.end);
    this.#put(written);
  }

  #take(fence: number): Written | undefined {
    const written = this.#written.get(fence);
    if (written !== undefined && this.#written.delete(fence)) this.#totalBytes -= attemptBytes + written.output.memoryBytes;
    return written;
  }

  #put(written: Written): void {
    this.#written.set(written.fence, written);
    this.#totalBytes += attemptBytes + written.output.memoryBytes;
  }
}
