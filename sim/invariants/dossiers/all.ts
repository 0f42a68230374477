import type { ClusterState } from '../../../src/state/state.ts';
import { hold } from '../../violation.ts';
import { AnswersAgree } from '../agreement.ts';
import type { Deed } from '../invariant.ts';
import { StepsHold } from '../steps/all.ts';
import { workInvariants, WorkIsInOrder } from '../work/all.ts';
import { batchesAddUp, batchGatesMatch } from './batches.ts';
import { Dossiers } from './dossiers.ts';
import { abandonedChildrenEnd, cleanUpsRunInOrder, joinsShowOutcomes, parentsKnowEnds, questionsAreAskedAgain } from './families.ts';
import { RemovalsAreDue } from './removals.ts';
import { endsHaveReasons, retriesBeginAfresh, returnsAreCounted, tasksMatch } from './tasks.ts';
import { verdictOn } from './verdicts.ts';

/** In a drill leases end by chance, and not by a leader's judgement. `removals-are-due` covers dead letters. */
const leftOut: ReadonlySet<string> = new Set(['thinkers-are-left-alone', 'dead-letters-stay']);

/** All models of tasks together, for a small state of the newest version. They are compared after every command. */
export class WholeModel {
  readonly dossiers = new Dossiers();
  readonly #steps = new StepsHold();
  readonly #agreement = new AnswersAgree();
  readonly #work: WorkIsInOrder;

  constructor() {
    const { dossiers } = this;
    const invariants = [
      dossiers,
      new RemovalsAreDue(dossiers),
      batchGatesMatch(dossiers),
      ...workInvariants().filter(({ name }) => !leftOut.has(name)),
      endsHaveReasons(),
      retriesBeginAfresh(),
      returnsAreCounted(dossiers),
      tasksMatch(dossiers),
      batchesAddUp(dossiers),
      parentsKnowEnds(dossiers),
      joinsShowOutcomes(dossiers),
      cleanUpsRunInOrder(dossiers),
      questionsAreAskedAgain(dossiers),
      abandonedChildrenEnd(dossiers),
    ];
    this.#work = new WorkIsInOrder(invariants, 1, dossiers.book);
  }

  /** Takes a command, also a rejected one. `state` is the one right after the command, or after its batch. */
  take(deed: Deed, state: ClusterState): void {
    const { index, command: sent, result, effects, isStateAhead } = deed;
    // A repeat gets the result of the first time.
    if (result.index !== index) return;
    this.#checkVerdict(deed, state);
    this.#steps.take(deed, state);
    if (!result.ok) return;
    this.#agreement.take(deed, state);
    this.#work.take(sent.command, effects, state, isStateAhead);
    if (isStateAhead !== true) this.#checkAdvice(deed);
  }

  /** The state accepts a command exactly if the model knows no obstacle. */
  #checkVerdict({ command: { command }, result }: Deed, state: ClusterState): void {
    const verdict = verdictOn(this.dossiers, command, state);
    // `within-intake` judges these.
    if (verdict === undefined || (!result.ok && result.failure.data?.['retryAfterMs'] !== undefined)) return;
    hold(result.ok === (verdict.obstacle === undefined), 'verdicts-match', () => {
      const what = `${command.op}${'task' in command ? ` of ${command.task}` : ''}`;
      return result.ok ? `${what} is accepted, although ${verdict.obstacle}` : `${what} is rejected: ${result.failure.detail}`;
    });
  }

  /** After a save, a holder is told to stop exactly if its task is being cancelled, or a budget is used up. */
  #checkAdvice({ command: { command }, result }: Deed): void {
    const task = 'task' in command ? this.dossiers.kept.get(command.task ?? '') : undefined;
    if (task === undefined || !result.ok || result.value.kind !== 'saved') return;
    const { next } = result.value;
    const due = task.state === 'cancelling' ? 'cancel' : this.dossiers.isOverBudget(task) ? 'release' : 'continue';
    hold(next === due, 'holders-are-told', () => `the holder of ${task.id} is told to ${next}, and not to ${due}`);
  }
}
