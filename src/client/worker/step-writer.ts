import { type Backoff, retryPauseMs } from '../../core/backoff.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import { stepKindOf } from '../../core/steps.ts';
import type { MoveAfterSave } from '../../state/results.ts';
import { failedWith, reasonIn } from '../answers.ts';
import type { LoadedStep, SaveAnswer, StepWrite } from '../calls/steps.ts';
import { pause } from '../timers.ts';
import { FatalTaskError } from './handler.ts';
import type { LogbookCopy } from './logbook-copy.ts';
import type { RunParts } from './run-ending.ts';

type NewStep = Extract<StepWrite, { readonly op: 'SaveStep' | 'SpawnTasks' | 'SaveCleanUp' }>;

/** A step on its way into the logbook. */
interface Unsaved {
  readonly step: NewStep;
  readonly seen: number;
  readonly resolve: (position: number) => void;
  readonly reject: (error: unknown) => void;
}

/** Steps that are sent together, with the length of their values. */
interface Group {
  readonly steps: Unsaved[];
  length: number;
}

/** `index` is the step's place in the log. It is undefined after a retry, because an earlier copy may have saved it. */
type Saved = { readonly unsaved: Unsaved; readonly index: number | undefined };

const resolved = Promise.resolve();
const retries: Backoff = { firstMs: 100, maxMs: 2000 };
/** How long a save waits for room in the cluster. */
const roomPatienceMs = 60_000;
/** Limits of a group, so that one task neither fills the client's room for writes nor blocks a slow link. */
export const groupLimits = { steps: 128, length: 256 * 1024 };

/**
 * Sends the writes of one run of a handler, and keeps its copy of the logbook up to date. Successful steps that
 * are ready together form a group, which shares a commit. Groups and all other writes go one after the other.
 */
export class StepWriter {
  readonly #parts: RunParts;
  readonly #logbook: LogbookCopy;
  readonly #onRead: (steps: readonly LoadedStep[]) => void;
  /** The first job is under way, and calls `#advance` at its end. Promises would cost more than a quick step. */
  readonly #line: (() => void)[] = [];
  /** The last write in line, if it is a group that is not sent yet. */
  #gathering: Group | undefined;
  #next: MoveAfterSave = 'continue';

  /** @param onRead is called when steps that were read have entered the copy. */
  constructor(parts: RunParts, logbook: LogbookCopy, onRead: (steps: readonly LoadedStep[]) => void) {
    this.#parts = parts;
    this.#logbook = logbook;
    this.#onRead = onRead;
  }

  get isSaving(): boolean {
    return this.#line.length > 0;
  }

  /** Resolves when the writes so far have ended; undefined if they have. */
  untilSaved(): Promise<void> | undefined {
    return this.isSaving ? this.#turn().then(this.#advance) : undefined;
  }

  /** The cluster's answer to the newest save. */
  get next(): MoveAfterSave {
    return this.#next;
  }

  /** Saves a step, and returns its position. */
  append(step: NewStep, seen: number): Promise<number> {
    return new Promise((resolve, reject) => {
      // A failed step goes alone, because the steps after it need `seen`.
      const length = step.op === 'SaveStep' && step.error === undefined ? step.value.length : Infinity;
      const group = this.#groupFor(length);
      group.steps.push({ step, seen, resolve, reject });
      group.length += length;
    });
  }

  async write(what: string, write: Exclude<StepWrite, NewStep>): Promise<void> {
    await this.#turn();
    try {
      this.#obey((await this.#retryWhileRunning(what, () => this.#send(write))).next);
      if (write.op === 'OpenWaits') for (const { name, kind } of write.waits) this.#logbook.noteOpen(name, stepKindOf(kind));
    } finally {
      this.#advance();
    }
  }

  /** Adds steps that were read to the copy. It waits for the writes so far, because their steps may be among them. */
  async addRead(steps: readonly LoadedStep[]): Promise<void> {
    await this.#turn();
    this.#add(steps);
    this.#advance();
  }

  #add(steps: readonly LoadedStep[]): void {
    this.#logbook.add(steps);
    this.#onRead(steps);
  }

  #groupFor(length: number): Group {
    const last = this.#gathering;
    if (last !== undefined && last.steps.length < groupLimits.steps && last.length + length <= groupLimits.length) return last;
    const group: Group = { steps: [], length: 0 };
    this.#enqueue(() => this.#saveGroup(group));
    return (this.#gathering = group);
  }

  /** No step resolves before all are answered, because an unanswered one may stand before it in the logbook. */
  #saveGroup(group: Group): void {
    if (this.#gathering === group) this.#gathering = undefined;
    const saved: Saved[] = [];
    let unanswered = group.steps.length;
    const onAnswer = (step?: Saved): void => {
      if (step !== undefined) saved.push(step);
      if (--unanswered > 0) return;
      const isUnordered = saved.length > 1 && saved.some(({ index }) => index === undefined);
      if (isUnordered || (saved.length > 0 && this.#logbook.openWaits.size > 0)) void this.#readUpTo(saved);
      else this.#endGroup(saved.toSorted((a, b) => (a.index ?? 0) - (b.index ?? 0)));
    };
    for (const unsaved of group.steps) this.#saveStep(unsaved, onAnswer);
  }

  #endGroup(ordered: readonly Saved[]): void {
    for (const { unsaved } of ordered) unsaved.resolve(this.#logbook.place(unsaved.step.name));
    this.#advance();
  }

  /** If the step can't be saved, rejects it and calls `onEnd` without it. */
  #saveStep(unsaved: Unsaved, onEnd: (saved?: Saved) => void): void {
    const { step, seen, reject } = unsaved;
    let copies = 0;
    const send = (): Promise<SaveAnswer> => {
      copies++;
      // An open call may fail before this step is saved.
      return this.#send(this.#logbook.hasFailedStep || this.#logbook.openWaits.size > 0 ? { ...step, seen } : step);
    };
    const onSaved = ({ next, index }: SaveAnswer): void => {
      this.#obey(next);
      if (step.op === 'SaveStep' && step.error !== undefined) this.#logbook.noteFailedStep();
      onEnd({ unsaved, index: copies === 1 ? index : undefined });
    };
    this.#retryWhileRunning(`step ${step.name}`, send).then(onSaved, (error: unknown) => {
      reject(error);
      onEnd();
    });
  }

  /** Ends a group whose positions only the logbook knows. If that can't be read, rejects the steps. */
  async #readUpTo(saved: readonly Saved[]): Promise<void> {
    const { attempt, client } = this.#parts;
    const read = async (): Promise<readonly LoadedStep[]> => {
      const { items } = await client.steps.load(attempt.task, client.closed, this.#logbook.size);
      if (saved.every(({ unsaved }) => items.some(({ name }) => name === unsaved.step.name))) return items;
      throw new QuorateError(failure('unavailable', 'the node has yet to apply the saved steps'));
    };
    try {
      this.#add(await this.#retryWhileRunning(`step ${saved[0]?.unsaved.step.name}`, read));
      this.#endGroup(saved);
    } catch (error) {
      for (const { unsaved } of saved) unsaved.reject(error);
      this.#advance();
    }
  }

  #send(write: StepWrite): Promise<SaveAnswer> {
    const { attempt, client } = this.#parts;
    return client.steps.save(attempt.task, write, attempt.news.usage);
  }

  #obey(next: MoveAfterSave): void {
    this.#next = next;
    if (next === 'cancel') this.#parts.tell({ is: 'stop', reason: 'cancelled' });
  }

  /** Resolves when the caller is first in line. */
  #turn(): Promise<void> {
    this.#gathering = undefined;
    return new Promise((resolve) => this.#enqueue(resolve));
  }

  /** Never begins the job at once, so that steps that have ended together can join the first. */
  #enqueue(job: () => void): void {
    if (this.#line.push(job) === 1) void resolved.then(job);
  }

  readonly #advance = (): void => {
    this.#line.shift();
    this.#line[0]?.();
  };

  /** Repeats the call for as long as the attempt lasts, because the step's effect has happened. */
  async #retryWhileRunning<Value>(what: string, call: () => Promise<Value>): Promise<Value> {
    const { attempt, client, tell } = this.#parts;
    const roomUntilMs = client.surroundings.now() + roomPatienceMs;
    for (let failures = 1; ; failures++) {
      try {
        return await call();
      } catch (error) {
        const detail = `${what} can't be saved: ${reasonIn(error)}`;
        if (failedWith(error, 'stale_fence')) tell({ is: 'stop', reason: 'lost' });
        if (!isTemporary(error)) throw new FatalTaskError(detail, { cause: error });
        const isOver = attempt.phase.is === 'done' || (failedWith(error, 'overloaded') && client.surroundings.now() >= roomUntilMs);
        if (isOver) throw new Error(detail, { cause: error });
      }
      await pause(client.surroundings, retryPauseMs(retries, failures), client.closed);
    }
  }
}
