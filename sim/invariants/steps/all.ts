import type { ClusterState } from '../../../src/state/state.ts';
import { hold } from '../../violation.ts';
import { type Deed, type Invariant, isRealState, type NodeView } from '../invariant.ts';
import { Diaries, type Diary, isWrite } from './diaries.ts';
import { Holders } from './holders.ts';
import { stepRules } from './rules.ts';

/** The sender is refused, whatever its command is. */
const isOfSender = (code: string): boolean => code === 'session_expired' || code === 'upgrade_unfinished';

/** Keeps the diaries, and checks the invariants of steps, waits, children and budgets against them. */
export class StepsHold implements Invariant {
  readonly name = '';
  readonly diaries = new Diaries();
  readonly holders = new Holders();
  /** The newest state version of the log. */
  version = 0;
  /** The tasks that may have changed since the last comparison. */
  readonly #touched = new Set<Diary | undefined>();

  onCommand({ replica: { state } }: NodeView, deed: Deed): void {
    if (deed.isFirst && isRealState(state)) this.take(deed, state);
  }

  /** `state` is the one right after the command, or after its batch. */
  take({ index, command: { command }, result, effects, isStateAhead }: Deed, state: ClusterState): void {
    const { diaries } = this;
    // A repeat gets the result of the first time.
    if (result.index !== index || (!result.ok && isOfSender(result.failure.code))) return;
    this.version = state.version;
    const own = 'task' in command && command.task !== undefined ? diaries.of(command.task) : undefined;
    if (own !== undefined && isWrite(command) && state.tasks.get(own.id) !== undefined)
      for (const rule of stepRules) rule.onWrite?.(own, command, result, state);
    if (result.ok) diaries.onCommand(command, state, (task) => state.tasks.get(task));
    if (result.ok && result.value.kind === 'saved' && own?.isOverBudget === true)
      hold(result.value.next !== 'continue', 'within-task-budget', () => `${own.id} is told to go on beyond its budget`);
    this.#touched.add(own).add(own?.payer);
    const events = effects.filter((event) => event.kind === 'task');
    for (const event of events) {
      const before = diaries.of(event.task);
      if (before !== undefined) for (const rule of stepRules) rule.onEvent?.(before, event, state);
      const isOwed = diaries.owed.has(event.task);
      const diary = diaries.onEvent(event, command);
      if (diary !== before && command.op === 'Tick' && state.tasks.get(diary.id)?.extras?.parent?.level === 0)
        hold(isOwed, 'clean-ups-run-once', () => `the clean-up task ${diary.id} is submitted, although no end calls for it`);
      if (event.state === 'assigned') this.holders.onAssigned(diary);
      this.#touched.add(diary).add(diary.tie?.parent);
    }
    if (command.op === 'Tick')
      for (const diary of diaries.live) if ((diary.wait ?? diary.dismissal) !== undefined) this.#touched.add(diary);
    for (const [id, { parent }] of diaries.owed) {
      const isNext = state.nextDueTs() === 0 && state.tasks.get(parent.id) !== undefined && !(command.op === 'Tick' && events.length === 0);
      hold(isNext, 'clean-ups-run-once', () => `no Tick submits the clean-up task ${id} of ${parent.id}`);
    }
    if (isStateAhead !== true) this.#compare(state, command.op === 'Tick' && events.length === 0);
  }

  #compare(state: ClusterState, isIdle: boolean): void {
    for (const diary of this.#touched) {
      const task = diary !== undefined && this.diaries.of(diary.id) === diary ? state.tasks.get(diary.id) : undefined;
      if (diary !== undefined && task !== undefined) for (const rule of stepRules) rule.onState?.(diary, task, state, isIdle);
    }
    this.#touched.clear();
  }
}
