import { type TaskId, taskId } from '../../../src/core/ids.ts';
import type { CommandOf } from '../../../src/state/commands.ts';
import { submissionOf, type TaskBody } from '../../../src/state/submission.ts';
import { crashType, type ClientContext, providerType, softType } from './client-context.ts';
import { nightSwarm } from './teamwork.ts';

export const queues = ['red', 'green', 'blue'] as const;
export const providerQueue = 'calls';
/** More successors than one command moves. */
const fanOut = 110;

export const job = (id: TaskId, body: Omit<TaskBody, 'payload'>): CommandOf<'SubmitTask'> =>
  submissionOf(id, { payload: id, ...body, requires: ['job', ...(body.requires ?? [])] }, () => id);

/**
 * Submits tasks with all options, one by one and as graphs. The first tenant also has tasks for the soft agent, and
 * the second tasks that get lost. The third calls a provider that is down at times. The fourth submits one task with
 * very many successors. The leases of the fifth outlast an agent's time to live.
 */
export class Tenant {
  readonly #context: ClientContext;
  readonly #number: number;
  #submitted = 0;

  constructor(context: ClientContext, number: number) {
    this.#context = context;
    this.#number = number;
  }

  start(): void {
    const context = this.#context;
    context.every(250, () => (context.hasQueues && context.oneIn(5) ? this.#submitGraph() : this.#submit([this.#draw(this.#earlier())])));
    if (this.#number === 0) context.every(1500, () => this.#submitSoftTask());
    if (this.#number === 1) context.every(4000, () => this.#submitCrashes());
    if (this.#number === 2) this.#callProvider();
    if (this.#number === 3) context.after(3000, () => this.#submitFan());
    if (this.#number === 4) context.every(50, () => this.#submitLong());
  }

  #newId(): TaskId {
    return taskId(`job-${this.#number}-${this.#submitted++}`);
  }

  #earlier(): readonly TaskId[] {
    const context = this.#context;
    return context.oneIn(5) && context.tasks.length > 0 ? [context.pick(context.tasks.slice(-10))] : [];
  }

  #draw(after: readonly TaskId[]): CommandOf<'SubmitTask'> {
    const context = this.#context;
    const oneIn = <T>(count: number, value: T): T | undefined => (context.oneIn(count) ? value : undefined);
    const plain = {
      type: context.pick(['job-a', 'job-b', 'job-c']),
      requires: oneIn(4, [context.pick(['db', 'db', 'gpu'])]),
      swarm: oneIn(6, nightSwarm),
      priority: oneIn(3, context.below(10)),
      maxAttempts: oneIn(3, 1),
      delayMs: oneIn(10, context.below(1000)),
      deadlineMs: oneIn(10, 1 + context.below(2000)),
    };
    if (!context.hasQueues) return job(this.#newId(), { ...plain, leaseMs: 1000 });
    const key = oneIn(3, context.pick(['k1', 'k2']));
    return job(this.#newId(), {
      ...plain,
      queue: oneIn(2, context.pick(queues)),
      labels: oneIn(2, { tenant: `t${this.#number}` }),
      after: after.length === 0 ? undefined : after,
      afterFailure: after.length === 0 ? undefined : oneIn(1 + context.below(2), context.pick(['wait', 'cancel', 'run'])),
      approval: oneIn(8, 'person' as const),
      attemptTimeoutMs: context.isUpgraded ? oneIn(6, 100 + context.below(600)) : undefined,
      key,
      inOrder: key === undefined ? undefined : oneIn(2, true),
    });
  }

  #submitSoftTask(): void {
    if (this.#context.isUpgraded)
      this.#submit([job(this.#newId(), { type: softType, requires: [softType], queue: 'default', leaseMs: 1000 })]);
  }

  #submitLong(): void {
    if (this.#context.hasQueues) this.#submit([job(this.#newId(), { type: 'job-a', queue: this.#context.pick(queues), leaseMs: 5000 })]);
  }

  /** Only one agent can do them, so they meet there. */
  #submitCrashes(): void {
    const body = { type: crashType, requires: ['gpu'], queue: 'default', leaseMs: 1000 };
    if (this.#context.hasQueues) this.#submit([job(this.#newId(), body), job(this.#newId(), body)]);
  }

  #submitGraph(): void {
    const tasks = [this.#draw(this.#earlier())];
    for (let left = 1 + this.#context.below(3); left > 0; left--)
      tasks.push(this.#draw([this.#context.pick(tasks).task, this.#context.pick(tasks).task]));
    this.#submit(tasks);
  }

  /** The first task waits for an approval until it expires, which cancels the others. */
  #submitFan(): void {
    const first = job(this.#newId(), { type: 'job-a', queue: 'default', approval: 'person', deadlineMs: 1000 });
    const body = { type: 'job-a', queue: 'default', after: [first.task], afterFailure: 'cancel' } as const;
    this.#submit([first, ...Array.from({ length: fanOut }, () => job(this.#newId(), body))]);
    this.#context.after(500, () => this.#context.send({ op: 'CancelTask', task: first.task }));
  }

  #callProvider(): void {
    const context = this.#context;
    context.every(300, () => this.#submit([job(this.#newId(), { type: providerType, queue: providerQueue })]));
    const setDown = (isDown: boolean): void => {
      context.isProviderDown = isDown && context.isOpen;
      if (context.isOpen) context.after(isDown ? 8000 : 2000, () => setDown(!isDown));
    };
    setDown(true);
  }

  #submit(tasks: readonly CommandOf<'SubmitTask'>[]): void {
    const context = this.#context;
    const [only] = tasks;
    const items = tasks.map(({ op: _op, ...fields }) => fields);
    context.send(only !== undefined && tasks.length === 1 ? only : { op: 'SubmitTasks', tasks: items }, (result) => {
      if (result?.ok !== true) return;
      for (const { task } of tasks) context.observer.submitted(task);
      context.tasks.push(...tasks.map(({ task }) => task));
    });
  }
}
