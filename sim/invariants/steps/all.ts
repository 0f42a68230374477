import type { ClusterState } from '../../../src/state/state.ts';
import { hold } from '../../violation.ts';
import { type AppliedCommand, type Invariant, isRealState, type NodeView, voteEnd } from '../invariant.ts';
import { StepModel, type StepState, isWrite } from '../../model/step-model.ts';
import { Holders } from './holders.ts';
import { stepRules } from './rules.ts';

/** The sender is refused, whatever its command is. */
const isOfSender = (code: string): boolean => code === 'session_expired' || code === 'upgrade_unfinished';

/** Keeps a `StepModel`, and checks the invariants of steps, waits, children and budgets against it. */
export class StepsHold implements Invariant {
  readonly name = '';
  readonly stepModel = new StepModel();
  readonly holders = new Holders();
  /** The tasks that may have changed since the last comparison. */
  readonly #touched = new Set<StepState | undefined>();

  onCommand({ replica: { state } }: NodeView, applied: AppliedCommand): void {
    if (applied.isFirst && isRealState(state)) this.take(applied, state);
  }

  /** `state` is the one right after the command, or after its batch. */
  take({ index, command: { command }, result, effects, isStateAhead }: AppliedCommand, state: ClusterState): void {
    const { stepModel } = this;
    // A repeat gets the result of the first time.
    if (result.index !== index || (!result.ok && isOfSender(result.failure.code))) return;
    const own = 'task' in command && command.task !== undefined ? stepModel.of(command.task) : undefined;
    if (own !== undefined && isWrite(command) && state.tasks.get(own.id) !== undefined)
      for (const rule of stepRules) rule.onWrite?.(own, command, result, state);
    if (result.ok) stepModel.onCommand(command, state, (task) => state.tasks.get(task));
    if (result.ok && result.value.kind === 'saved' && own?.isOverBudget === true)
      hold(result.value.next !== 'continue', 'within-task-budget', () => `${own.id} is told to go on beyond its budget`);
    this.#touched.add(own).add(own?.payer);
    const events = effects.filter((event) => event.kind === 'task' || event.kind === 'step');
    for (const event of events) {
      const before = stepModel.of(event.task);
      if (event.kind === 'step') {
        const wait = before?.waits.find(({ name }) => name === event.name);
        const saved = command === voteEnd.command ? state.tasks.get(event.task)?.extras?.logbook?.steps.at(-1) : undefined;
        if (wait !== undefined && saved !== undefined) before?.decisions.set(wait, saved.value);
        if (before !== undefined && wait !== undefined) for (const rule of stepRules) rule.onWaitEnd?.(before, wait, event.ts, command);
        stepModel.onStep(event);
        this.#touched.add(before);
        continue;
      }
      // A call that opens again retries its child.
      if (event.reason === 'retried' && command.op === 'OpenWaits')
        stepModel.onCommand({ op: 'RetryTask', task: event.task }, state, (task) => state.tasks.get(task));
      if (before !== undefined) for (const rule of stepRules) rule.onEvent?.(before, event, state);
      const isOwed = stepModel.owed.has(event.task);
      const stepState = stepModel.onEvent(event, command);
      if (stepState !== before && command.op === 'Tick' && state.tasks.get(stepState.id)?.extras?.parent?.level === 0)
        hold(isOwed, 'clean-ups-run-once', () => `the clean-up task ${stepState.id} is submitted, although no end calls for it`);
      if (event.state === 'assigned') this.holders.onAssigned(stepState);
      this.#touched.add(stepState).add(stepState.link?.parent);
    }
    if (command.op === 'Tick')
      for (const stepState of stepModel.live) if ((stepState.waits[0] ?? stepState.dismissal) !== undefined) this.#touched.add(stepState);
    for (const [id, { parent }] of stepModel.owed) {
      const isNext = state.nextDueTs() === 0 && state.tasks.get(parent.id) !== undefined && !(command.op === 'Tick' && events.length === 0);
      hold(isNext, 'clean-ups-run-once', () => `no Tick submits the clean-up task ${id} of ${parent.id}`);
    }
    if (isStateAhead !== true) this.#compare(state, command.op === 'Tick' && events.length === 0);
  }

  #compare(state: ClusterState, isIdle: boolean): void {
    for (const stepState of this.#touched) {
      const task = stepState !== undefined && this.stepModel.of(stepState.id) === stepState ? state.tasks.get(stepState.id) : undefined;
      if (stepState !== undefined && task !== undefined) for (const rule of stepRules) rule.onState?.(stepState, task, state, isIdle);
    }
    this.#touched.clear();
  }
}
