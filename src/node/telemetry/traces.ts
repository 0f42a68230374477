import { isTaskId, taskId, type TaskId } from '../../core/ids.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { EventGap, NodeEvent } from '../../replica/event-log.ts';
import type { ClusterState } from '../../state/state.ts';
import { queueGates } from '../../tasks/gates/all.ts';
import { keyGate } from '../../tasks/gates/key.ts';
import { indexOfFence, isTerminal, type Task } from '../../tasks/task.ts';
import { voteName, type VoteView } from '../../voting/vote-views.ts';
import type { SpanSource, TraceSpan } from './spans.ts';
import { StepTimes } from './step-times.ts';
import { attemptOutcomeOf, stepSpans, stretchesOf, type TaskChange, taskSpans, type TraceStep } from './task-spans.ts';
import { isChosen, isInShare, sendSpanOf, soleSpanOf, type TraceShares } from './trace-context.ts';

export interface Sampling {
  readonly shares: TraceShares;
  /** A task is slow if it takes longer than this from its submission to its end. */
  readonly slowMs: number;
}

interface TracesParts {
  readonly state: () => ClusterState;
  readonly voteOf: (id: string) => VoteView | undefined;
  /** Whether an event was sent before this node's start, as far as it can tell. */
  readonly isOld: (event: NodeEvent) => boolean;
  readonly send: (source: SpanSource, spans: number) => void;
}

// Limits of the tasks and votes whose past is remembered, and of the steps of a task. The oldest are forgotten.
const maxTasks = 100_000;
const maxVotes = 10_000;
const maxSteps = 64;

/** The reasons of events that end the wait at a gate of the task. */
const openings: Readonly<Record<string, string>> = {
  approved: 'approval',
  unblocked: 'dependency',
  opened: 'dependency',
  woken: 'step',
  budget_raised: 'task_budget',
};

/**
 * Makes traces of the log's events. The history of a task has no times, so it keeps the events of an unfinished task,
 * unless its end will tell all. A trace is chosen when its task or vote has ended, and its spans are made when they are
 * sent.
 */
export class Traces {
  readonly #sampling: Sampling;
  readonly #parts: TracesParts;
  readonly #steps = new TransientMap<TaskId, TraceStep[]>();
  readonly #saved = new StepTimes();
  /** When this node saw each open vote begin. */
  readonly #votes = new TransientMap<string, number>();
  /** The gate of each queue that was closed last, and until when. */
  readonly #closed = new Map<string, { readonly gate: string; untilTs: number }>();

  constructor(sampling: Sampling, parts: TracesParts) {
    this.#sampling = sampling;
    this.#parts = parts;
  }

  onEvents(events: readonly (NodeEvent | EventGap)[]): void {
    const queues = new Set<string>();
    let last: string | undefined;
    for (const event of events) {
      if (event.kind === 'task' && event.progress === undefined) this.#onTask(event);
      else if (event.kind === 'step') this.#saved.note(event.task, event);
      else if (event.kind === 'vote') this.#onVote(event);
      else if (event.kind === 'key') this.#onKey(event);
      // Tasks may have ended in the gap.
      else if (event.kind === 'gap') this.#steps.clear();
      if ((event.kind === 'task' || event.kind === 'queue') && event.queue !== last) queues.add((last = event.queue));
    }
    for (const queue of queues) this.#lookAt(queue);
  }

  #onTask(event: TaskChange): void {
    const { state, reason, ran } = event;
    if (isTerminal(state)) return this.#onEnd(event);
    if (ran !== undefined) return this.#note(this.#attemptOf(event));
    if (state === 'assigned') {
      const assigned = this.#parts.state().tasks.get(event.task);
      if (assigned !== undefined) this.#saved.onAssigned(assigned);
      const hold = this.#holdOf(event, event.waitedMs ?? 0);
      // Most tasks are assigned once and succeed. Their end says all, so they cost no memory.
      return hold === 'no_agent' && !this.#steps.has(event.task) ? undefined : this.#note({ kind: 'wait', event, why: hold });
    }
    const why = reason === undefined ? undefined : openings[reason];
    if (why !== undefined) this.#note({ kind: 'wait', event, why });
    else if (reason === 'retried') this.#note({ kind: 'revived', event });
    if (state !== 'pending') return;
    const tables = this.#parts.state();
    const task = tables.tasks.get(event.task);
    if (task?.state !== 'pending') return;
    if (task.notBeforeTs > event.ts) this.#note({ kind: 'delayed', event });
    if (keyGate.isClosed(tables, task, event.ts)) this.#note({ kind: 'behind_key', event });
  }

  #note(step: TraceStep): void {
    const { task } = step.event;
    const steps = this.#steps.get(task);
    if (steps === undefined) this.#steps.set(task, [step]);
    else if (steps.push(step) > maxSteps) steps.shift();
    if (this.#steps.size > maxTasks) this.#steps.delete(this.#steps.oldest ?? task);
  }

  #attemptOf(event: TaskChange): TraceStep {
    const { error, history = [], createdIndex } = this.#parts.state().tasks.get(event.task) ?? {};
    const isFirst = history[0]?.index === createdIndex && history[1]?.index === indexOfFence(event.fence);
    return { kind: 'attempt', event, error: attemptOutcomeOf(event) === 'failed' ? error : undefined, isFirst };
  }

  #onEnd(event: TaskChange): void {
    const steps = this.#steps.get(event.task) ?? [];
    if (steps.length > 0) this.#steps.delete(event.task);
    const task = this.#parts.state().tasks.get(event.task);
    const saved = task === undefined ? [] : this.#saved.take(task);
    if (task === undefined || !isChosen(task, this.#shareOf(task, event, steps)) || this.#parts.isOld(event)) return;
    steps.push(event.ran === undefined ? { kind: 'wait', event, why: this.#lastWaitOf(task, event) } : this.#attemptOf(event));
    // A copy, because the task is live and has its payload.
    const { id, type, queue, createdTs, extras } = task;
    const stretches = stretchesOf(createdTs, steps);
    const copy = { id, type, queue, createdTs, extras: extras?.logbook === undefined ? extras : { ...extras, logbook: undefined } };
    this.#parts.send(
      () => [...taskSpans(copy, stretches, event), ...stepSpans(copy, stretches, saved)],
      1 + stretches.length + saved.length,
    );
  }

  /** The largest share of the special classes that a task is in; that of `task` if it is in none. */
  #shareOf({ createdTs }: Task, { state, attempt, ts }: TaskChange, steps: readonly TraceStep[]): number {
    const { shares, slowMs } = this.#sampling;
    const special = Math.max(
      state === 'dead' || state === 'expired' ? shares.failed : -1,
      attempt > 1 || steps[0]?.kind === 'revived' ? shares.retried : -1,
      ts - createdTs > slowMs ? shares.slow : -1,
    );
    return special < 0 ? shares.task : special;
  }

  /** Why a task was waiting when it ended. */
  #lastWaitOf({ extras, notBeforeTs, attempt }: Task, event: TaskChange): string {
    if ((extras?.waitsFor?.length ?? 0) > 0) return 'dependency';
    if (extras?.asked !== undefined) return 'approval';
    if (notBeforeTs > event.ts) return attempt > 0 ? 'backoff' : 'delay';
    return this.#holdOf(event, event.ts - notBeforeTs);
  }

  /** Why a task that was due has waited: a gate of its queue, if one was still closed after half of that time. */
  #holdOf({ queue, ts }: TaskChange, waitedMs: number): string {
    const closed = this.#closed.get(queue);
    return closed !== undefined && waitedMs > 0 && closed.untilTs >= ts - waitedMs / 2 ? closed.gate : 'no_agent';
  }

  #lookAt(name: string): void {
    const { queues, tasks, ts } = this.#parts.state();
    const queue = queues.get(name);
    if (queue === undefined) return void this.#closed.delete(name);
    const { held } = tasks.of(name);
    const gate = queueGates.find((each) => each.room(queue, held, ts) < 1)?.name;
    const before = this.#closed.get(name);
    if (gate !== undefined) this.#closed.set(name, { gate, untilTs: Infinity });
    else if (before?.untilTs === Infinity) before.untilTs = ts;
  }

  #onVote({ proposal, subjects, ended, ts }: NodeEvent & { readonly kind: 'vote' }): void {
    if (ended === undefined) {
      if (!this.#votes.has(proposal)) this.#votes.set(proposal, ts);
      if (this.#votes.size > maxVotes) this.#votes.delete(this.#votes.oldest ?? proposal);
      return;
    }
    const startTs = this.#votes.get(proposal) ?? ts;
    this.#votes.delete(proposal);
    // The items of a bundle are chosen together, and its certificate is decoded once.
    if (!isInShare(proposal, this.#sampling.shares.decision)) return;
    const spansOf = (): readonly TraceSpan[] =>
      subjects.flatMap((_, item) => {
        const vote = this.#parts.voteOf(voteName(proposal, item, subjects.length));
        return vote === undefined ? [] : this.#decisionSpan(vote, startTs, ts);
      });
    this.#parts.send(spansOf, subjects.length);
  }

  #decisionSpan({ id, kind, subject, state, outcome, ballots, quorum, n }: VoteView, startTs: number, endTs: number): TraceSpan {
    const approved = kind === 'task-approve' ? (/^task:(.+)$/.exec(subject)?.[1] ?? '') : '';
    const task = isTaskId(approved) ? this.#parts.state().tasks.get(taskId(approved)) : undefined;
    const error = state === 'decided' ? undefined : outcome;
    const attributes = {
      'quorate.vote.id': id,
      'quorate.vote.kind': kind,
      'quorate.vote.outcome': outcome,
      'quorate.vote.ballots': ballots.length,
      'quorate.vote.quorum': quorum,
      'quorate.vote.members': n,
      'error.type': error,
    };
    const span = { ...soleSpanOf(`vote ${id}`), parentSpanId: undefined, name: `decide ${subject}`, startTs, endTs };
    return { ...span, kind: 'internal', attributes: [attributes], error, link: task && sendSpanOf(task) };
  }

  #onKey(event: NodeEvent & { readonly kind: 'key' }): void {
    const { key: share } = this.#sampling.shares;
    if (share === 0 || this.#parts.isOld(event)) return;
    const { key, version, index, ts } = event;
    const subject = `key ${index} ${ts} ${key}`;
    const spanOf = (): TraceSpan => ({
      ...soleSpanOf(subject),
      parentSpanId: undefined,
      name: version === undefined ? 'delete key' : 'put key',
      kind: 'internal',
      startTs: ts,
      endTs: ts,
      attributes: [{ 'quorate.key': key, 'quorate.index': index }],
    });
    if (isInShare(subject, share)) this.#parts.send(() => [spanOf()], 1);
  }
}
