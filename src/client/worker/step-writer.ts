import { type Backoff, retryPauseMs } from '../../core/backoff.ts';
import { isTemporary } from '../../core/retry.ts';
import type { MoveAfterSave } from '../../state/results.ts';
import { failedWith, reasonIn } from '../answers.ts';
import type { LoadedStep, StepWrite } from '../calls/steps.ts';
import { pause } from '../timers.ts';
import { FatalTaskError } from './handler.ts';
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
const groupLimits = { steps: 128, length: 256 * 1024 };

/**
 * Sends the writes of one run of a handler, and knows the position of each step in the logbook. Successful steps that
 * are ready together form a group, which shares a commit. Groups and all other writes go one after the other.
 */
export class StepWriter {
  readonly #parts: RunParts;
  #steps: number;
  #hasFailedStep: boolean;
  #saving: Promise<void> | undefined;
  /** The last write in line, if it is a group that is not sent yet. */
  #gathering: Group | undefined;
  #next: MoveAfterSave = 'continue';

  constructor(parts: RunParts, saved: readonly LoadedStep[]) {
    this.#parts = parts;
    this.#steps = saved.length;
    this.#hasFailedStep = saved.some(({ error }) => typeof error === 'string');
  }

  /** Resolves when the writes so far have ended; undefined if they have. */
  get saving(): Promise<void> | undefined {
    return this.#saving;
  }

  /** The cluster's answer to the newest save. */
  get next(): MoveAfterSave {
    return this.#next;
  }

  get hasFailedStep(): boolean {
    return this.#hasFailedStep;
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
    this.#gathering = undefined;
    await this.#inLine(() => this.#insist(what, () => this.#send(write)));
  }

  #groupFor(length: number): Group {
    const last = this.#gathering;
    if (last !== undefined && last.steps.length < groupLimits.steps && last.length + length <= groupLimits.length) return last;
    const group: Group = { steps: [], length: 0 };
    void this.#inLine(() => this.#saveGroup(group));
    return (this.#gathering = group);
  }

  /** No step resolves before all are answered, because an unanswered one may stand before it in the logbook. */
  async #saveGroup(group: Group): Promise<void> {
    if (this.#gathering === group) this.#gathering = undefined;
    const saved: Saved[] = [];
    for (const answer of group.steps.map((unsaved) => this.#saveStep(unsaved, saved))) await answer;
    try {
      const isInDoubt = saved.length > 1 && saved.some(({ index }) => index === undefined);
      const ordered = isInDoubt ? await this.#inLogbookOrder(saved) : saved.toSorted((a, b) => (a.index ?? 0) - (b.index ?? 0));
      for (const { unsaved } of ordered) unsaved.resolve(this.#steps++);
    } catch (error) {
      for (const { unsaved } of saved) unsaved.reject(error);
    }
  }

  /** Adds the step to `saved`, or rejects it. */
  #saveStep(unsaved: Unsaved, saved: Saved[]): Promise<void> {
    const { step, seen, reject } = unsaved;
    let copies = 0;
    const send = (): Promise<number> => {
      copies++;
      return this.#send(this.#hasFailedStep ? { ...step, seen } : step);
    };
    const onSaved = (index: number): void => {
      this.#hasFailedStep ||= step.op === 'SaveStep' && step.error !== undefined;
      saved.push({ unsaved, index: copies === 1 ? index : undefined });
    };
    return this.#insist(`step ${step.name}`, send).then(onSaved, reject);
  }

  async #inLogbookOrder(saved: readonly Saved[]): Promise<readonly Saved[]> {
    const { attempt, client } = this.#parts;
    const names = saved.map(({ unsaved }) => unsaved.step.name);
    const order = await this.#insist(`step ${names[0]}`, () => client.steps.order(attempt.task, names, this.#steps));
    return saved.toSorted((a, b) => order.indexOf(a.unsaved.step.name) - order.indexOf(b.unsaved.step.name));
  }

  /** Resolves to the index of the write in the log. */
  async #send(write: StepWrite): Promise<number> {
    const { attempt, client, tell } = this.#parts;
    const { next, index } = await client.steps.save(attempt.task, write, attempt.news.usage);
    this.#next = next;
    if (next === 'cancel') tell({ is: 'stop', reason: 'cancelled' });
    return index;
  }

  /** Never sends at once, so that steps that have ended together can join the first. */
  #inLine<Value>(send: () => Promise<Value>): Promise<Value> {
    const sent = (this.#saving ?? resolved).then(send);
    const leave = (): void => {
      if (this.#saving === saving) this.#saving = undefined;
    };
    const saving = (this.#saving = sent.then(leave, leave));
    return sent;
  }

  /** Repeats the call for as long as the attempt lasts, because the step's effect has happened. */
  async #insist<Value>(what: string, call: () => Promise<Value>): Promise<Value> {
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
