import { expect } from 'chai';
import { taskId } from '../../../src/core/ids.ts';
import { stepsCapability } from '../../../src/core/steps.ts';
import type { CommandOf } from '../../../src/state/commands.ts';
import { logbookOf } from '../../../src/tasks/task.ts';
import { work, WorkLog } from './work-log.ts';

/** The task `p` is assigned to an agent with steps. Each check is made on a state that was restored from a snapshot. */
export class StepLog extends WorkLog {
  constructor(parent = work('p'), ...limits: ConstructorParameters<typeof WorkLog>) {
    super(...limits);
    this.join('a1', { concurrency: 1000, capabilities: [...parent.requires, stepsCapability] });
    this.must(parent);
    this.starts('p');
  }

  step = (name: string, fields: Partial<CommandOf<'SaveStep'>> = {}, id = 'p') =>
    ({ op: 'SaveStep', ...this.holding(id), usage: undefined, name, value: '1', error: undefined, ms: 0, ...fields }) as const;

  checkpoint = (value: string, seq = 0, stay = false) =>
    ({ op: 'SaveCheckpoint', ...this.holding('p'), usage: undefined, value, seq, stay }) as const;

  wait = (name: string, kind: CommandOf<'WaitTask'>['kind'], names: string[], ms?: number, id = 'p') =>
    ({ op: 'WaitTask', ...this.holding(id), usage: undefined, name, kind, names, ms }) as const;

  spawn(name: string, children: (string | CommandOf<'SubmitTask'>)[], id = 'p', detached = false) {
    const tasks = children.map((child) => (typeof child === 'string' ? work(child) : child));
    return { op: 'SpawnTasks', ...this.holding(id), usage: undefined, name, detached, tasks } as const;
  }

  finish(id: string, result = '1', usd?: number) {
    this.starts(id);
    this.must({ op: 'CompleteTask', ...this.holding(id), result, usage: usd === undefined ? undefined : { usd } });
  }

  pass(ms = 0) {
    const hash = this.state.hash();
    this.restore();
    expect(this.state.hash()).to.equal(hash);
    this.later(ms);
    while ((this.state.nextDueTs() ?? Infinity) <= this.ts) this.tick();
  }

  states(...ids: string[]) {
    this.pass();
    return ids.map((id) => this.stateOf(id));
  }

  get parent() {
    this.pass();
    return this.task(taskId('p'));
  }

  get values() {
    return Object.fromEntries(logbookOf(this.parent).steps.map(({ name, value }) => [name, JSON.parse(value)]));
  }
}
