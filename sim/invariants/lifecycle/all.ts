import type { ClusterState } from '../../../src/state/state.ts';
import { TaskModel } from '../../model/task-model.ts';
import { hold } from '../../violation.ts';
import { AnswersAgree } from '../agreement.ts';
import type { AppliedCommand } from '../invariant.ts';
import { StepsHold } from '../steps/all.ts';
import { workInvariants, WorkIsInOrder } from '../work/all.ts';
import type { WorkInvariant } from '../work/work-invariant.ts';
import { batchesAddUp, batchGatesMatch } from './batches.ts';
import { abandonedChildrenEnd, cleanUpsRunInOrder, joinsShowOutcomes, parentsKnowEnds, questionsAreAskedAgain } from './families.ts';
import { RemovalsAreDue } from './removals.ts';
import { endsHaveReasons, retriesBeginAfresh, returnsAreCounted, tasksMatch } from './tasks.ts';
import { verdictOn } from './verdicts.ts';

/** In a drill leases end by chance, and not by a leader's judgement. `removals-are-due` covers dead letters. */
const leftOut: ReadonlySet<string> = new Set(['thinkers-are-left-alone', 'dead-letters-stay']);

/** Passes commands and events on to the model. It checks nothing, and must come before the invariants. */
const feed = (taskModel: TaskModel): WorkInvariant => ({
  name: 'dossiers-are-kept',
  onCommand(_queueModel, command): undefined {
    taskModel.onCommand(command);
  },
  onEvent(_queueModel, event, command): undefined {
    taskModel.onEvent(event, command);
  },
  afterEvent(_queueModel, event, command): undefined {
    taskModel.afterEvent(event, command);
  },
  afterCommand(_queueModel, state): undefined {
    taskModel.afterCommand(state);
  },
});

/** Checks all invariants of tasks after every command, for a small state of the newest version. */
export class TaskChecker {
  readonly taskModel = new TaskModel();
  readonly #steps = new StepsHold();
  readonly #agreement = new AnswersAgree();
  readonly #work: WorkIsInOrder;

  constructor() {
    const { taskModel } = this;
    const invariants = [
      feed(taskModel),
      new RemovalsAreDue(taskModel),
      batchGatesMatch(taskModel),
      ...workInvariants().filter(({ name }) => !leftOut.has(name)),
      endsHaveReasons(),
      retriesBeginAfresh(),
      returnsAreCounted(taskModel),
      tasksMatch(taskModel),
      batchesAddUp(taskModel),
      parentsKnowEnds(taskModel),
      joinsShowOutcomes(taskModel),
      cleanUpsRunInOrder(taskModel),
      questionsAreAskedAgain(taskModel),
      abandonedChildrenEnd(taskModel),
    ];
    this.#work = new WorkIsInOrder(invariants, 1, taskModel.queueModel);
  }

  /** Takes a command, also a rejected one. `state` is the one right after the command, or after its batch. */
  take(applied: AppliedCommand, state: ClusterState): void {
    const { index, command: sent, result, effects, isStateAhead } = applied;
    // A repeat gets the result of the first time.
    if (result.index !== index) return;
    this.#checkVerdict(applied, state);
    this.#steps.take(applied, state);
    if (!result.ok) return;
    this.#agreement.take(applied, state);
    this.#work.take(sent.command, effects, state, isStateAhead);
    if (isStateAhead !== true) this.#checkAdvice(applied);
  }

  /** The state accepts a command exactly if the model knows no obstacle. */
  #checkVerdict({ command: { command }, result }: AppliedCommand, state: ClusterState): void {
    const verdict = verdictOn(this.taskModel, command, state);
    // `within-intake` judges these.
    if (verdict === undefined || (!result.ok && result.failure.data?.['retryAfterMs'] !== undefined)) return;
    hold(result.ok === (verdict.obstacle === undefined), 'verdicts-match', () => {
      const what = `${command.op}${'task' in command ? ` of ${command.task}` : ''}`;
      return result.ok ? `${what} is accepted, although ${verdict.obstacle}` : `${what} is rejected: ${result.failure.detail}`;
    });
  }

  /** After a save, a holder is told to stop exactly if its task is being cancelled, or a budget is used up. */
  #checkAdvice({ command: { command }, result }: AppliedCommand): void {
    const task = 'task' in command ? this.taskModel.kept.get(command.task ?? '') : undefined;
    if (task === undefined || !result.ok || result.value.kind !== 'saved') return;
    const { next } = result.value;
    const due = task.state === 'cancelling' ? 'cancel' : this.taskModel.isOverBudget(task) ? 'release' : 'continue';
    hold(next === due, 'holders-are-told', () => `the holder of ${task.id} is told to ${next}, and not to ${due}`);
  }
}
