import { defineTask } from '../../../src/client/task-definition.ts';
import { FatalTaskError, type TaskContext, TaskFailedError } from '../../../src/client/worker/handler.ts';
import type { Worker } from '../../../src/client/worker/worker.ts';
import { defined } from '../../../src/core/assert.ts';
import type { Holders } from '../../invariants/steps/holders.ts';
import type { Followers } from '../followers.ts';
import { type End, failureOf, type Job, type JobResult } from './job.ts';
import { type Operation, run, valueOf } from './program.ts';

/** The payload of a call. Without a `job`, the task has only taken over the id of an erased child. */
interface Request {
  readonly job?: string;
  readonly call: string;
  readonly input: string;
}

/** No fault may use up the attempts, so that a task ends only as its program says. */
const terms = { requires: ['team'], maxAttempts: 100, leaseMs: 2000, backoff: { baseMs: 50, factor: 2, maxMs: 200 } };
export const planning = defineTask<string, string, JobResult>({ type: 'plan', ...terms });
export const helping = defineTask<Request, Request, string>({ type: 'help', ...terms });

export const voteKind = 'team';

export interface HandlerPorts {
  readonly jobs: ReadonlyMap<string, Job>;
  readonly holders: Holders;
  readonly followers: Followers;
  /** Never resolves once the worker's process is killed. */
  readonly pause: (ms: number) => Promise<void>;
  /** Runs a check outside the handler, where its exception would only fail the attempt. */
  readonly check: (check: () => void) => void;
}

/** The handlers of one worker's process: the planner, which runs a job's program, and the helper, which it calls. */
export class Handlers {
  readonly #ports: HandlerPorts;

  constructor(ports: HandlerPorts) {
    this.#ports = ports;
  }

  addTo(worker: Worker): void {
    worker.onTask(planning, ({ id }, context) => this.#plan(this.#jobOf(id), context));
    worker.onTask(helping, ({ id, payload }, context) => this.#help(id, payload, context));
  }

  async #plan(job: Job, context: TaskContext): Promise<JobResult> {
    const { check } = this.#ports;
    const ends: End[] = [];
    const value = await run(job.program, (operation, input) => {
      // The calls of a run that is over reject, and the program may go on with those errors.
      if (context.signal.aborted) return new Promise(() => {});
      check(() => job.onBegun(operation, input));
      return this.#perform(job, context, operation, input, (outcome) => {
        const end = { name: operation.name, outcome };
        ends.push(end);
        check(() => job.onEnded(end));
      });
    });
    return { value, ends };
  }

  async #perform(job: Job, context: TaskContext, operation: Operation, input: string, onEnd: (outcome: string) => void): Promise<string> {
    const { name } = operation;
    switch (operation.kind) {
      case 'step': {
        const value = await this.#step(job.id, context, name, operation.ms, valueOf(operation, input));
        onEnd('');
        return value;
      }
      case 'call':
        try {
          const result = await context.call(name, helping, { job: job.id, call: name, input });
          onEnd('succeeded');
          return result;
        } catch (error) {
          if (!(error instanceof TaskFailedError)) throw error;
          onEnd(error.state);
          throw failureOf(operation, error.state);
        }
      case 'signal': {
        const outcome = String((await context.waitFor(name, operation.signal))?.value);
        onEnd(outcome);
        return `${valueOf(operation, input)} ${outcome}`;
      }
      case 'vote': {
        const vote = { kind: voteKind, subject: `${job.id} ${name}`, payload: input, openFor: '10s' };
        const { id, outcome } = await context.vote(name, vote);
        this.#ports.check(() => job.onVote(operation, id));
        onEnd(outcome);
        return `${valueOf(operation, input)} ${outcome}`;
      }
      case 'sleep':
        await context.sleep(name, operation.ms);
        onEnd('');
        return `${input} ${name}`;
    }
  }

  async #help(id: string, { job: jobId, call, input }: Request, context: TaskContext): Promise<string> {
    if (jobId === undefined) return 'the result of another task';
    const job = this.#jobOf(jobId);
    const operation = job.operations.get(call);
    if (operation?.kind !== 'call') throw new FatalTaskError(`${call} is no call`);
    const birth = await this.#step(id, context, 'birth', operation.ms, String(context.fence));
    this.#ports.check(() => job.onChild(call, id, birth));
    if (operation.fails && !job.retried.has(call)) throw new FatalTaskError('the helper has failed');
    return valueOf(operation, input);
  }

  #step(task: string, context: TaskContext, name: string, ms: number, value: string): Promise<string> {
    const { holders, followers, pause, check } = this.#ports;
    const { step, fence, signal } = context;
    return step(name, async ({ key }) => {
      check(() => holders.onRun(fence, name, key));
      const line = `${name} under ${fence}\n`;
      context.output(line);
      followers.onOutput(task, fence, line, !signal.aborted);
      await pause(ms);
      return value;
    });
  }

  #jobOf(id: string): Job {
    return defined(this.#ports.jobs.get(id), 'all jobs come from here');
  }
}
