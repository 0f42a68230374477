import type { updateAnswer } from '../../contract/answers/task-updates.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { Timers } from '../../core/time.ts';
import type { NodeService } from '../../node/service.ts';
import { waitUntil } from '../../node/waits.ts';
import type { Task } from '../../tasks/task.ts';
import { textHash } from '../../tasks/text-hash.ts';
import { isLoss } from '../../tasks/transitions.ts';
import type { AttemptOutput } from '../../wire/attempt-output.ts';
import { offsetAfter, textOfPiece } from '../../wire/output.ts';
import { OutputReading } from '../past/output-reading.ts';
import { type ReadBounds, TaskRecords } from '../past/task-records.ts';
import type { FamilyMember } from './family-member.ts';
import { Family } from './family.ts';
import { endId, type FollowPosition } from './position.ts';
import { type ChangeStep, planRound, type RunStep } from './round.ts';

type Update = ViewOf<typeof updateAnswer>;

interface FollowerPorts {
  readonly node: NodeService;
  readonly timers: Pick<Timers, 'after'>;
  readonly bounds: ReadBounds;
  /** Resolves when the node's state is as new as the follower wants it, and the follower may still read it. */
  readonly catchUp: () => Promise<void>;
  /** Counts output that waits for the follower, until the returned function is called. @throws QuorateError */
  readonly hold: (bytes: number) => () => void;
}

/** Limit of the tasks that one follower holds in memory. */
const maxMembers = 20_000;
/** Output has no events, so a follower asks for it so often while a task runs. */
const pollMs = 200;
/** The least pause between two rounds. It grows with the runs that are read, so that a follower keeps no node busy. */
const minPauseMs = 20;
const pausePerRunMs = 4;
/** A stream gets a comment so often, by which a follower tells a quiet family from a frozen node. */
const keepAliveMs = 2000;
/** Runs whose output is read at once, because each read waits for all other nodes. */
const readsAhead = 8;
const progressHashes = 36 ** 4;

/**
 * One reader of a family's updates, as server-sent events. It works in rounds: it brings the family up to date, plans
 * what lies between its position and now, and tells that. A late follower only has a longer first round.
 */
export class Follower {
  readonly #ports: FollowerPorts;
  readonly #records: TaskRecords;
  readonly #family: Family;
  readonly #position: FollowPosition;
  /** The open runs that this follower has looked for in the history. */
  readonly #searched = new Set<number>();
  #steps: readonly (RunStep | ChangeStep)[] = [];
  #hasNews = false;
  #wake: (() => void) | undefined;

  constructor(ports: FollowerPorts, root: Task, position: FollowPosition) {
    this.#ports = ports;
    this.#position = position;
    this.#records = new TaskRecords(ports.node, ports.bounds);
    this.#family = new Family(ports.node, this.#records, root, () => {
      this.#hasNews = true;
      this.#wake?.();
    });
  }

  /** Plans the next round. Call it once before `events`. @throws QuorateError */
  async plan(): Promise<void> {
    this.#hasNews = false;
    const upTo = await this.#family.refresh(maxMembers);
    if (this.#family.size > maxMembers)
      throw new QuorateError(
        failure('too_large', `the family has over ${maxMembers} tasks, which is the limit; follow one of its children`),
      );
    this.#steps = planRound(this.#family, this.#position, upTo);
    // Another node may have known a run of which no record is kept.
    const known = new Set(this.#steps.flatMap((step) => ('run' in step ? step.run.fence : [])));
    const isBehind = upTo < (this.#position.change[0] ?? 0);
    for (const fence of this.#position.open.keys()) if (!known.has(fence) && !isBehind) this.#position.open.delete(fence);
  }

  /** Ends after the last update, or when the signal aborts. @throws QuorateError if this node can't go on. */
  async *events(): AsyncGenerator<string> {
    const { node, bounds, catchUp } = this.#ports;
    for (let silentSinceMs = -Infinity; !bounds.signal.aborted;) {
      if (node.now() >= silentSinceMs + keepAliveMs) {
        yield ':\n\n';
        silentSinceMs = node.now();
      }
      for await (const update of this.#updates()) {
        const isLast = update.kind === 'state' && update.last === true;
        yield `id: ${isLast ? endId : this.#position.toString()}\ndata: ${JSON.stringify(update)}\n\n`;
        if (isLast || bounds.signal.aborted) return;
      }
      await this.#pause();
      await catchUp();
      await this.plan();
    }
  }

  close(): void {
    this.#family.close();
  }

  async #pause(): Promise<void> {
    const { timers, bounds } = this.#ports;
    const { size } = this.#position.open;
    await waitUntil(timers, () => () => {}, minPauseMs + pausePerRunMs * size, bounds.signal);
    const watch = (end: () => void): (() => void) => {
      this.#wake = end;
      return () => (this.#wake = undefined);
    };
    if (!this.#hasNews) await waitUntil(timers, watch, size > 0 ? pollMs : keepAliveMs, bounds.signal);
  }

  /** The position is that after an update at the moment when the update is yielded. */
  async *#updates(): AsyncGenerator<Update> {
    const position = this.#position;
    const unread = this.#steps.filter((step): step is RunStep => step.is === 'read' || step.is === 'close').values();
    const reads: Promise<HeldOutput>[] = [];
    for (const step of this.#steps) {
      for (let next; reads.length < readsAhead && (next = unread.next().value) !== undefined;) {
        const read = this.#read(next);
        // Its failure is thrown when its turn comes.
        read.catch(() => {});
        reads.push(read);
      }
      if ('change' in step) {
        position.change = step.order;
        yield updateOf(step);
      } else if (step.is === 'open') {
        position.fence = step.run.fence;
        position.open.set(step.run.fence, { offset: 0, progress: 0 });
      } else {
        const held = await reads.shift();
        if (held !== undefined) yield* this.#tell(step, held.output);
        held?.free();
      }
    }
  }

  async #read({ is, member, run: { fence } }: RunStep): Promise<HeldOutput> {
    const { node, bounds, hold } = this.#ports;
    const sources = { node, records: this.#records, bounds, keep: () => {} };
    const reading = new OutputReading(sources, fence, this.#position.open.get(fence)?.offset ?? 0);
    await reading.read(member.recorded, is === 'read' && this.#searched.has(fence));
    if (is === 'read') this.#searched.add(fence);
    else this.#searched.delete(fence);
    return { output: reading.output, free: hold(reading.output.size) };
  }

  *#tell({ is, member, run }: RunStep, output: AttemptOutput): Generator<Update> {
    const told = this.#position.open.get(run.fence) ?? { offset: 0, progress: 0 };
    const about = aboutOf(member);
    while (told.offset < output.end) {
      const piece = output.pieceFrom(told.offset);
      const bytes = piece.offset - told.offset;
      told.offset = bytes > 0 ? piece.offset : offsetAfter(piece);
      yield bytes > 0 ? { ...about, kind: 'gap', bytes } : { ...about, kind: 'output', text: textOfPiece(piece) };
    }
    if (is === 'close') {
      this.#position.open.delete(run.fence);
      // No one knows what a lost agent has written last.
      if (isLoss(run.end?.reason)) yield { ...about, kind: 'gap' };
      return;
    }
    const { node } = this.#ports;
    const { progress, note } = (node.state().tasks.get(member.id)?.fence === run.fence ? node.progressOf(member.id) : undefined) ?? {};
    const hash = 1 + (textHash(`${progress} ${note}`) % progressHashes);
    if (progress === undefined || hash === told.progress) return;
    told.progress = hash;
    yield { ...about, kind: 'progress', progress, note };
  }
}

interface HeldOutput {
  readonly output: AttemptOutput;
  readonly free: () => void;
}

const aboutOf = ({ id, type, parent, name }: FamilyMember) => ({ task: id, type, parent: parent?.id, name });

function updateOf({ is, member, change: { index, state, agent, reason } }: ChangeStep): Update {
  if (is === 'unkept') return { ...aboutOf(member), kind: 'gap' };
  return { ...aboutOf(member), kind: 'state', state, agent, reason, index, last: is === 'last' || undefined };
}
