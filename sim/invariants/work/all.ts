import { defined } from '../../../src/core/assert.ts';
import { restoreForeign } from '../../../src/replica/liars/contradictions.ts';
import type { Command } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { evaluated, Violation } from '../../violation.ts';
import { type AppliedCommand, type Invariant, isRealState, type NodeView } from '../invariant.ts';
import * as attempts from './attempts.ts';
import { QueueModel } from '../../model/queue-model.ts';
import * as choices from './choices.ts';
import * as faults from './faults.ts';
import * as gates from './gates.ts';
import * as handover from './handover.ts';
import * as records from './records.ts';
import * as teamwork from './teamwork.ts';
import type { WorkInvariant } from './work-invariant.ts';

/** Causes come before their consequences. */
export const workInvariants = (): readonly WorkInvariant[] => [
  gates.predecessorsFirst,
  gates.approvedFirst,
  gates.oneTaskPerKey,
  gates.withinRunning,
  gates.withinRate,
  gates.withinBudget,
  gates.outagesAreWaitedOut,
  gates.breakersHold,
  gates.backupsRest,
  gates.onlyPlainWorkAhead,
  handover.onlyTheAddressee,
  handover.onlyAbleAgents(),
  handover.checkpointsStay(),
  handover.thinkersAreLeftAlone(),
  attempts.dueOnTime(),
  attempts.attemptsEndRightly,
  attempts.suspectsRunApart(),
  faults.onlyOwnFaultsCount,
  faults.restsHold,
  faults.restsEnd,
  faults.timeoutsHold(),
  faults.failuresAreRemembered,
  faults.retriesHaveTheirResults,
  records.withinIntake(),
  records.withinWaiting,
  records.oneHolderPerSeat,
  records.predecessorsStay,
  records.blockedWhileClosed,
  records.datesFireOnce(),
  records.datesDontOverlap(),
  records.pausedDatesPass(),
  records.noDateIsSkipped(),
  records.deadlinesHold(),
  records.routedByTheRules,
  records.oneQueuePerKey(),
  records.onlyHoldersGiveBack,
  records.onlyBegunAttemptsCount,
  records.deadLettersStay,
  records.countsMatch,
  gates.closedForAReason,
  choices.urgentWorkFirst,
  choices.strategiesAreFollowed,
  teamwork.oneAgentPerFile(),
  teamwork.reservationsEndInTime(),
  teamwork.messagesWait(),
  teamwork.oneHandleKey(),
];

/** Commands between two comparisons of the model with a restored copy of the state. */
const restoreEvery = 128;

/** Keeps a `QueueModel`, and checks the invariants of queues, gates and groups against it. */
export class WorkIsInOrder implements Invariant {
  readonly name = 'work-is-in-order';
  /** The kinds of events that have happened, like `queue outage` or `task blocked`. */
  readonly seen = new Set<string>();
  readonly #queueModel: QueueModel;
  readonly #invariants: readonly WorkInvariant[];
  readonly #byHook: Partial<Record<keyof WorkInvariant, readonly WorkInvariant[]>> = {};
  readonly #compareEvery: number;
  #commands = 0;

  /** @param compareEvery the commands between two comparisons of the model with the state. */
  constructor(invariants = workInvariants(), compareEvery = 32, queueModel = new QueueModel()) {
    this.#queueModel = queueModel;
    this.#compareEvery = compareEvery;
    this.#invariants = invariants;
  }

  onCommand(
    { replica: { state } }: NodeView,
    { index, command: { command }, result, effects, isFirst, isStateAhead }: AppliedCommand,
  ): void {
    // A repeat gets the result of the first time.
    if (isFirst && result.ok && result.index === index && isRealState(state)) this.take(command, effects, state, isStateAhead);
  }

  #takeCommand(command: Command, effects: readonly StateEvent[], state: ClusterState): void {
    this.#check('onCommand', (each) => each.onCommand?.(this.#queueModel, command, effects, state.ts));
    this.#queueModel.onCommand(command, state);
  }

  /** Takes an accepted command. `state` is the one right after it, or after its batch. */
  take(command: Command, effects: readonly StateEvent[], state: ClusterState, isStateAhead = false): void {
    const queueModel = this.#queueModel;
    evaluated(this.name);
    this.#takeCommand(command, effects, state);
    for (const event of effects) {
      // The retry of a task also retries the questions that its end has cancelled.
      if (event.kind === 'task' && event.reason === 'retried' && (command.op !== 'RetryTask' || event.task !== command.task))
        this.#takeCommand({ op: 'RetryTask', task: event.task }, [event], state);
      if (event.kind === 'task') queueModel.forgetNamesake(event);
      this.#check('onEvent', (each) => each.onEvent?.(queueModel, event, command));
      if (event.kind === 'task' && event.state === 'assigned' && event.agent !== undefined) {
        const start = { task: defined(queueModel.tasks.get(event.task), 'an assigned task was submitted'), ts: event.ts };
        const agent = defined(queueModel.agents.get(event.agent), 'an agent with a task has registered');
        this.#check('onStart', (each) => each.onStart?.(queueModel, start, agent), `${event.task} starts at ${event.agent}, but `);
      }
      queueModel.onEvent(event, command);
      this.#check('afterEvent', (each) => each.afterEvent?.(queueModel, event, command));
      for (const mark of marksOf(event, command)) this.seen.add(mark);
    }
    if (isStateAhead) return;
    queueModel.afterCommand();
    this.#check('afterCommand', (each) => each.afterCommand?.(queueModel, state));
    if (++this.#commands % this.#compareEvery === 0) this.compare(state);
    // Few snapshots are taken while an end is being passed on.
    if (this.#commands % restoreEvery === 0 || state.tasks.graph.due !== undefined) this.compareCopy(state);
  }

  compareCopy(state: ClusterState): void {
    const copy = restoreForeign(state.snapshot(), state.limits);
    this.compare(copy);
    this.#check('onCopy', (each) => each.onCopy?.(this.#queueModel, copy));
  }

  compare(state: ClusterState): void {
    this.#check('onState', (each) => each.onState?.(this.#queueModel, state));
  }

  #check(hook: keyof WorkInvariant, flawOf: (invariant: WorkInvariant) => string | undefined, prefix = ''): void {
    for (const invariant of (this.#byHook[hook] ??= this.#invariants.filter((each) => each[hook] !== undefined))) {
      evaluated(invariant.name);
      const flaw = flawOf(invariant);
      if (flaw !== undefined) throw new Violation(invariant.name, prefix + flaw);
    }
  }
}

function marksOf(event: StateEvent, { op }: Command): readonly string[] {
  if (event.kind === 'task') return [`task by ${op}`, `task ${event.state}`, `task ${event.reason ?? event.state}`];
  if (event.kind === 'queue' || event.kind === 'reservation') return [`${event.kind} ${event.change}`];
  if (event.kind === 'message') return [event.dropped > 0 ? 'message dropped' : 'message sent'];
  if (event.kind === 'agent' || event.kind === 'breaker') return [`${event.kind} ${event.state}`];
  return event.kind === 'seat' ? [`seat by ${op}`] : [];
}
