import type { Command } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { closedGates, type GateName } from '../../../src/tasks/gates/all.ts';
import { logbookOf } from '../../../src/tasks/task.ts';
import type { ModelledTask } from '../../model/modelled-task.ts';
import type { TaskModel } from '../../model/task-model.ts';
import { isRest } from '../../model/queue-model.ts';
import { type Feature, pairOf } from './features.ts';

/** The feature that has acted on a task, by the reason of the task's event. */
const byReason: Readonly<Record<string, Feature>> = {
  agent_down: 'losses',
  agent_gone: 'losses',
  agent_replaced: 'losses',
  agreed: 'agreement',
  approved: 'approvals',
  client: 'cancellations',
  deadline: 'deadlines',
  lease_expired: 'losses',
  needs_runner: 'agreement',
  no_agreement: 'agreement',
  over_budget: 'task budgets',
  predecessor_failed: 'predecessors',
  racing: 'races',
  rejected: 'approvals',
  retried: 'retries',
  reused: 'reuse',
  rewound: 'rewinds',
  unblocked: 'predecessors',
};

/** The same by the command that has caused the event. */
const byCommand: Partial<Record<Command['op'], Feature>> = { FireSchedule: 'schedules', ReviveRows: 'revivals', SpawnTasks: 'children' };

/** The same by a gate that holds the task back. */
const byGate: Partial<Record<GateName, Feature>> = {
  batch: 'batch pauses',
  'batch-budget': 'batch budgets',
  budget: 'queue limits',
  key: 'keys',
  paused: 'queue limits',
  rate: 'queue limits',
  running: 'queue limits',
};

const rootOf = (task: ModelledTask): ModelledTask => (task.parent === undefined ? task : rootOf(task.parent));

/**
 * Counts which features have met. Two features *meet* if both have acted on one family or batch: they have changed one
 * of its tasks, or held one back. It is not enough that both were switched on.
 */
export class PairCoverage {
  readonly #taskModel: TaskModel;
  readonly #acted = new Map<ModelledTask | string, Set<Feature>>();

  constructor(taskModel: TaskModel) {
    this.#taskModel = taskModel;
  }

  /** Takes an accepted command, after the model has. */
  take(command: Command, events: readonly StateEvent[], state: ClusterState): void {
    const { kept, removed } = this.#taskModel;
    for (const event of events) if (event.kind === 'task' || event.kind === 'step') this.#onEvent(event, command, state);
    for (const task of removed) this.#note(task, 'retention');
    if (command.op !== 'AssignTasks' && command.op !== 'Tick') return;
    for (const task of state.tasks)
      if (task.state === 'pending')
        for (const gate of closedGates(state, task, undefined, state.ts)) this.#note(kept.get(task.id), byGate[gate]);
  }

  pairs(): readonly string[] {
    return [...this.#acted.values()].flatMap((all) => [...all].flatMap((a) => [...all].filter((b) => a < b).map((b) => pairOf(a, b))));
  }

  #onEvent(event: Extract<StateEvent, { readonly kind: 'task' | 'step' }>, command: Command, { tasks, registry }: ClusterState): void {
    const task = this.#taskModel.named(event.task);
    const note = (feature: Feature | undefined, hasActed = true): void => this.#note(hasActed ? task : undefined, feature);
    if (event.kind === 'step') {
      const step = logbookOf(tasks.get(event.task) ?? { extras: undefined }).steps.at(-1);
      note('steps', event.type === 'run');
      note('joins', event.type === 'join');
      note('waits', event.type === 'sleep' || event.type === 'signal');
      note('large results', step?.value.includes('"omitted":true') === true);
      return;
    }
    note(byReason[event.reason ?? '']);
    note(byCommand[command.op]);
    note('batches', task?.batch !== undefined);
    note('clean-ups', task?.stepState.cleanUp !== undefined);
    note('questions', task?.isQuestion === true && event.state !== 'pending');
    note('rewinds', command.op === 'RetryTask' && command.from !== undefined);
    note('rests', isRest(command));
    note('handovers', command.op === 'ReleaseTask' && command.to !== undefined);
    note('timeouts', command.op === 'Tick' && event.ran !== undefined);
    note('seats', event.state === 'assigned' && event.agent !== undefined && registry.get(event.agent)?.role !== undefined);
  }

  #note(task: ModelledTask | undefined, feature: Feature | undefined): void {
    if (task === undefined || feature === undefined) return;
    const root = rootOf(task);
    const group = root.batch ?? root;
    this.#acted.set(group, (this.#acted.get(group) ?? new Set<Feature>()).add(feature));
  }
}
