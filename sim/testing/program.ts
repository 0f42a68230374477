import type { QuorateClient } from '../../src/client/client.ts';
import type { TaskDefinition } from '../../src/client/task-definition.ts';
import { checkLimits } from '../../src/client/timers.ts';
import type { TaskHandler, WorkerTask } from '../../src/client/worker/handler.ts';
import { Worker } from '../../src/client/worker/worker.ts';
import { isTemporary } from '../../src/core/retry.ts';
import { runAt, type Place } from './ambient.ts';
import { Life, type SharedParts } from './life.ts';
import type { ProcessFault, StepMoment } from './script.ts';
import { type Story, type Stretch, wordsOf } from './story.ts';
import type { SimulatedAgent, SimulatedWorker } from './types.ts';
import { watchedSteps } from './watched-steps.ts';

/** A fault that waits for a moment in a call of a handler, or else for its end. */
export interface Aim {
  /** Called as each wait begins, from 1. Returns the time until the fault, if this wait gets it. */
  delayAt(wait: number): number | undefined;
  /** The same at the end of the call. */
  delayAtEnd(): number | undefined;
  inject(hasEnded: boolean): void;
}

export interface ProgramParts {
  readonly shared: SharedParts;
  readonly story: Story;
  /** Returns the faults for a call of a handler. */
  aimsAt(program: Program, task: WorkerTask): readonly Aim[];
  /** Injects the fault that waits for this moment. */
  onStep(program: Program, task: WorkerTask, moment: StepMoment, step: string): void;
  /** The function of a step is called. */
  onRun(fence: number, step: string, key: string): void;
  /** The steps whose values a handler of the task has got. */
  knownStepsOf(task: WorkerTask): Set<string>;
}

/** Time after which a supervisor starts a program again that could not reach the cluster. */
const supervisorMs = 1000;

const faultWords = { kill: 'killed', crash: 'without power', pause: 'paused', disconnect: 'disconnected' } as const;

/** A user's process through all its lives, with a supervisor that starts it again. It watches its handlers. */
export class Program {
  readonly name: string;
  readonly #parts: ProgramParts;
  readonly #main: (client: QuorateClient) => unknown;
  readonly #timeoutMs: number | undefined;
  #lives = 0;
  /** True once it must not start again. */
  isRetired = false;
  /** Called when a life has ended. */
  onEnded = (): void => {};
  /** How many of its lives have ended during the test. */
  ends = 0;
  /** When the last fault is due that follows the end of a handler. */
  aimedUntilUs = 0;
  life: Life;

  constructor(parts: ProgramParts, name: string, main: (client: QuorateClient) => unknown, timeoutMs?: number) {
    this.name = name;
    this.#parts = parts;
    this.#main = main;
    this.#timeoutMs = timeoutMs;
    this.life = this.#newLife();
  }

  start(): void {
    const { life } = this;
    const { shared, story } = this.#parts;
    const run = async (): Promise<void> => {
      try {
        await this.#main(life.client);
      } catch (error) {
        if (life.isOver || this.isRetired) return;
        if (!isTemporary(error)) return shared.onUncaught({ host: life, who: this.name }, 'an error', error);
        story.tell(this.name, `exits: ${wordsOf(error)}`);
        this.#end(true, supervisorMs);
      }
    };
    life.enter(() => void run());
  }

  inject({ kind, forMs }: ProcessFault): void {
    const { shared, story } = this.#parts;
    story.tell(this.name, `is ${faultWords[kind]}${kind === 'kill' ? ', and down' : ''} for ${forMs / 1000} s`);
    story.add(this.name, faultWords[kind], forMs);
    if (kind === 'pause' || kind === 'disconnect') shared.queue.after(forMs * 1000, this.life[kind]());
    else this.#end(kind === 'kill', forMs);
  }

  #end(resets: boolean, forMs: number): void {
    const { shared, story } = this.#parts;
    this.life.end(resets);
    this.ends++;
    for (const call of story.running) if (call.who === this.name) story.end(call, 'other');
    this.onEnded();
    shared.queue.after(forMs * 1000, () => {
      if (this.isRetired) return;
      story.tell(this.name, 'starts again');
      this.life = this.#newLife();
      this.start();
    });
  }

  #newLife(): Life {
    return new Life({
      shared: this.#parts.shared,
      who: this.name === 'test' ? 'the test' : this.name,
      prefix: `${this.name.slice(0, 32)}-${++this.#lives}`,
      timeoutMs: this.#timeoutMs,
      watched: (handler, life) => (task, context) => this.#call(life, handler, [task, context]),
    });
  }

  async #call(life: Life, handler: TaskHandler, [task, context]: Parameters<TaskHandler>): Promise<unknown> {
    const { shared, story } = this.#parts;
    // The library may have had promise jobs left when a fault hit another handler.
    if (life.isHalted) await life.resumed();
    const tell = (text: string): void => (life.isOver ? undefined : story.tell(this.name, text, task.id));
    const call = story.add(this.name, task.id);
    const aims = new Set(this.#parts.aimsAt(this, task));
    let waits = 0;
    let waitedAtMs = -1;
    let hasEnded = false;
    const strikeAfter = (ms: number | undefined, aim: Aim): void => {
      if (ms === undefined) return;
      const wasEnded = hasEnded;
      const inject = (): void => (wasEnded === hasEnded && aims.delete(aim) && !life.isOver ? aim.inject(hasEnded) : undefined);
      if (hasEnded) this.aimedUntilUs = Math.max(this.aimedUntilUs, shared.queue.nowUs + ms * 1000);
      if (ms === 0) inject();
      else shared.queue.after(ms * 1000, inject);
    };
    const onWait = (): void => {
      // One call of the client sets several timers.
      if (life.now() === waitedAtMs || hasEnded) return;
      waitedAtMs = life.now();
      waits++;
      for (const aim of aims) strikeAfter(aim.delayAt(waits), aim);
    };
    const place: Place = { host: life, who: `the handler of ${task.id}`, onWait };
    const end = (outcome: Stretch['outcome'], text: string): void => {
      if (hasEnded) return;
      hasEnded = true;
      story.end(call, outcome);
      tell(text);
      shared.check(place.who);
      for (const aim of aims) strikeAfter(aim.delayAtEnd(), aim);
    };
    tell(`begins ${task.id} (attempt ${context.attempt}, fence ${context.fence})`);
    context.signal.addEventListener('abort', () =>
      hasEnded ? undefined : tell(`aborts the signal of ${task.id}: ${wordsOf(context.signal.reason)}`),
    );
    // After a wait, the handler's promise never settles.
    context.onPause((why) => {
      end('other', `leaves ${task.id}, which ${why}`);
      return life.resumed();
    });
    this.#watchSteps(life, place, [task, context]);
    try {
      const result = await runAt(place, () => handler(task, context));
      end('success', `returns from ${task.id}`);
      return result;
    } catch (error) {
      this.#onThrown(place, error);
      end('failure', `throws in ${task.id}: ${wordsOf(error)}`);
      throw error;
    } finally {
      if (life.isHalted) await life.resumed();
    }
  }

  /** Changes the context itself, because the worker sets its `saved`. */
  #watchSteps(life: Life, place: Place, [task, context]: Parameters<TaskHandler>): void {
    const parts = this.#parts;
    const watched = watchedSteps(context, {
      life,
      place,
      known: parts.knownStepsOf(task),
      onMoment: (moment, step) => parts.onStep(this, task, moment, step),
      onRun: (step, key) => {
        parts.story.tell(this.name, `runs step ${step} of ${task.id}`, task.id);
        parts.onRun(context.fence, step, key);
      },
      onThrown: (error) => this.#onThrown(place, error),
    });
    Object.assign(context, watched);
  }

  /** The worker would only fail the attempt, and the test might pass. */
  #onThrown(place: Place, error: unknown): void {
    if (isAssertion(error)) this.#parts.shared.onUncaught(place, 'a failed assertion', error);
  }
}

/** True for the errors of node:assert, chai, vitest and jest. */
const isAssertion = (error: unknown): boolean => error instanceof Error && (error.name === 'AssertionError' || 'matcherResult' in error);

/** Runs a production worker as the program that `launch` starts. */
export function workerOf(
  agent: SimulatedAgent & { readonly id: string },
  story: Story,
  launch: (main: (client: QuorateClient) => unknown) => Program,
): SimulatedWorker {
  const handlers = new Map<string, (worker: Worker) => unknown>();
  let current: Worker | undefined;
  let drained: Promise<void> | undefined;
  const program = launch((client) => {
    const onError = (error: unknown): void => story.tell(agent.id, `reports: ${wordsOf(error)}`);
    current = new Worker({ client, agent: { ...agent, capabilities: agent.capabilities ?? [] }, onError });
    for (const addTo of handlers.values()) addTo(current);
    return current.start();
  });
  const worker: SimulatedWorker = {
    id: agent.id,
    onTask(type: string | TaskDefinition, handler: TaskHandler) {
      if (typeof handler !== 'function') throw new TypeError("onTask takes a type and a handler: onTask('charge', async (task) => …)");
      const addTo = (real: Worker): Worker => (typeof type === 'object' ? real.onTask(type, handler) : real.onTask(type, handler));
      handlers.set(typeof type === 'object' ? type.type : type, addTo);
      program.life.enter(() => current && addTo(current));
      return worker;
    },
    async drain(options) {
      // Wrong options must not retire the program.
      checkLimits({ timeoutMs: options?.deadlineMs ?? 0 }, 'deadlineMs');
      drained ??= new Promise((resolve, reject) => {
        program.isRetired = true;
        program.onEnded = resolve;
        if (program.life.isOver) resolve();
        program.life.enter(() => void current?.drain(options).then(resolve, reject));
      });
      await drained;
    },
  };
  return worker;
}
