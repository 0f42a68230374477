import { type AgentId, agentId, taskId } from '../../../src/core/ids.ts';
import { restoreForeign } from '../../../src/replica/liars/contradictions.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import { closedGates } from '../../../src/tasks/gates/all.ts';
import type { TaskOptions } from '../../../src/tasks/task-options.ts';
import type { TaskState } from '../../../src/tasks/task.ts';
import type { UsageReport } from '../../../src/tasks/usage.ts';
import { a1, Log, registration, submission } from './log.ts';

type Fields = Omit<Partial<CommandOf<'SubmitTask'>>, 'options'> & Omit<TaskOptions, 'after'> & { readonly after?: readonly string[] };

export function work(
  id: string,
  { after, afterFailure, approval, key, inOrder, labels, correlation, attemptTimeoutMs, ...fields }: Fields = {},
) {
  const options = { after: after?.map(taskId), afterFailure, approval, key, inOrder, labels, correlation, attemptTimeoutMs };
  const hasOptions = Object.values(options).some((value) => value !== undefined);
  return submission({ task: taskId(id), priority: 0, ...fields, options: hasOptions ? options : undefined });
}

export const settings = (queue: string, patch: object, paused?: boolean): CommandOf<'PutQueue'> => ({
  op: 'PutQueue',
  queue,
  patch: JSON.stringify(patch),
  paused,
  who: undefined,
  reason: undefined,
});

/** A log that names tasks and agents by plain text. `a1` is up, with room for 1,000 tasks. */
export class WorkLog extends Log {
  constructor(...limits: ConstructorParameters<typeof Log>) {
    super(...limits);
    this.join('a1', { concurrency: 1000 });
  }

  /** A log with the pending tasks `s0`, `s1` and so on, each after the same 256 others. */
  static withWideTasks(count: number): WorkLog {
    const log = new WorkLog();
    const after = Array.from({ length: 256 }, (_, k) => `p${k}`);
    for (const id of after) {
      log.submit(id);
      log.starts(id);
      log.complete(id);
    }
    for (let k = 0; k < count; k++) log.submit(`s${k}`, { after });
    return log;
  }

  join(agent: string, fields: Partial<CommandOf<'RegisterAgent'>> = {}): void {
    this.must(registration({ agent: agentId(agent), ...fields }));
  }

  submit(id: string, fields?: Fields): void {
    this.must(work(id, fields));
  }

  stateOf(id: string): TaskState | undefined {
    return this.state.tasks.get(taskId(id))?.state;
  }

  /** Whether `apply` takes the assignment. */
  starts(id: string, agent: string = a1): boolean {
    const { fence } = this.task(taskId(id));
    return this.assign(taskId(id), agentId(agent)) > fence;
  }

  gatesOf(id: string, agent?: AgentId): readonly string[] {
    return closedGates(this.state, this.task(taskId(id)), agent && this.state.registry.get(agent), this.ts);
  }

  holding(id: string) {
    return { task: taskId(id), fence: this.task(taskId(id)).fence };
  }

  begin(id: string): void {
    this.must({ op: 'StartTask', ...this.holding(id) });
  }

  complete(id: string, usage?: UsageReport): void {
    this.must({ op: 'CompleteTask', ...this.holding(id), result: '1', usage });
  }

  fail(id: string, retryable = false): void {
    this.must({ op: 'FailTask', ...this.holding(id), error: 'broken', retryable });
  }

  /** Submits a task that an agent then fails, for its last attempt. */
  failNew(id: string, agent: string = a1, fields?: Fields): void {
    this.submit(id, { maxAttempts: 1, ...fields });
    this.starts(id, agent);
    this.fail(id, true);
  }

  lose(agents: readonly string[], more: Partial<Command & { op: 'AgentsDown' }> = {}): void {
    const named = agents.map(agentId).map((agent) => ({ agent, generation: this.state.registry.get(agent)?.generation ?? 0 }));
    this.must({ op: 'AgentsDown', agents: named, ...more });
  }

  /** Goes on as a node that was restored from a snapshot. */
  restore(): void {
    this.state = restoreForeign(this.state.snapshot(), this.state.limits);
  }

  changesOf(queue: string): readonly string[] {
    return this.events.flatMap((event) => (event.kind === 'queue' && event.queue === queue ? [event.change] : []));
  }
}
