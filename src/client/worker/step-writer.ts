import { type Backoff, retryPauseMs } from '../../core/backoff.ts';
import { isTemporary } from '../../core/retry.ts';
import type { MoveAfterSave } from '../../state/results.ts';
import { failedWith, reasonIn } from '../answers.ts';
import type { LoadedStep, StepWrite } from '../calls/steps.ts';
import { pause } from '../timers.ts';
import { FatalTaskError } from './handler.ts';
import type { RunParts } from './run-ending.ts';

type NewStep = Extract<StepWrite, { readonly op: 'SaveStep' | 'SpawnTasks' | 'SaveCleanUp' }>;

const retries: Backoff = { firstMs: 100, maxMs: 2000 };
/** How long a save waits for room in the cluster. */
const roomPatienceMs = 60_000;

/** Sends the writes of one run of a handler, one after the other. So it knows the position of each in the logbook. */
export class StepWriter {
  readonly #parts: RunParts;
  #steps: number;
  #hasFailedStep: boolean;
  #saving: Promise<void> | undefined;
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
    return this.#inLine(async () => {
      await this.#insist(`step ${step.name}`, this.#hasFailedStep ? { ...step, seen } : step);
      this.#hasFailedStep ||= step.op === 'SaveStep' && step.error !== undefined;
      return this.#steps++;
    });
  }

  write(what: string, write: Exclude<StepWrite, NewStep>): Promise<void> {
    return this.#inLine(() => this.#insist(what, write));
  }

  #inLine<Value>(send: () => Promise<Value>): Promise<Value> {
    const sent = this.#saving?.then(send) ?? send();
    const leave = (): void => {
      if (this.#saving === saving) this.#saving = undefined;
    };
    const saving = (this.#saving = sent.then(leave, leave));
    return sent;
  }

  /** Repeats the write for as long as the attempt lasts, because the step's effect has happened. */
  async #insist(what: string, write: StepWrite): Promise<void> {
    const { attempt, client, tell } = this.#parts;
    const roomUntilMs = client.surroundings.now() + roomPatienceMs;
    for (let failures = 1; ; failures++) {
      try {
        this.#next = await client.steps.save(attempt.task, write, attempt.news.usage);
        if (this.#next === 'cancel') tell({ is: 'stop', reason: 'cancelled' });
        return;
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
