import type { agentAnswer } from '../contract/answers/agents.ts';
import type { claimedAnswer } from '../contract/answers/claims.ts';
import type { taskAnswer } from '../contract/answers/tasks.ts';
import type { ViewOf } from '../contract/view.ts';
import { taskId } from '../core/ids.ts';
import { hasInstructions, type Instructions } from '../core/instructions.ts';
import { weightOfJson } from '../core/json-text.ts';
import { isObject } from '../core/object-of.ts';
import { repositoryAmong } from '../core/source.ts';
import { stepsCapability, withoutBuiltIn } from '../core/steps.ts';
import { byText, searchFor } from '../core/text.ts';
import type { AgentView, EvidenceView, NodeService } from '../node/service.ts';
import type { HandedTask } from '../replica/work/claims.ts';
import type { ClusterState } from '../state/state.ts';
import { breakersApply } from '../tasks/gates/agent.ts';
import { approvalPayload } from '../tasks/gates/approval.ts';
import { reasonsOf } from '../tasks/gates/explain.ts';
import { isOmitted } from '../tasks/handed-texts.ts';
import { raceOf } from '../tasks/races.ts';
import { restAt } from '../tasks/resting.ts';
import { rowOf } from '../tasks/rows.ts';
import { clientOptions, pickOptions } from '../tasks/task-options.ts';
import { type Amounts, durationMsOf, isDisputed, isHeld, isWaiting, logbookOf, otherTextOf, type Task, waitedMsOf } from '../tasks/task.ts';
import { spentBy } from '../tasks/usage.ts';
import { shownJson } from './text.ts';

export type Viewer = Pick<NodeService, 'state' | 'logTs'>;

export function dateOf(ts: number): string;
export function dateOf(ts: number | undefined): string | undefined;
export function dateOf(ts: number | undefined): string | undefined {
  return ts === undefined ? undefined : new Date(ts).toISOString();
}

export const amountsView = (amounts: Amounts): Record<string, number> =>
  Object.fromEntries([...amounts].map(([unit, amount]) => [unit, amount / 1e6]));

export function instructionsView(given: Instructions | undefined): Pick<ViewOf<typeof taskAnswer>, keyof Instructions> | undefined {
  if (!hasInstructions(given)) return undefined;
  // The state accepts only an object.
  const schema = given?.answerSchema && shownJson(given.answerSchema);
  return { prompt: given?.prompt, answerSchema: isObject(schema) ? schema : undefined };
}

/** The options that an answer shows as the state has them. */
const plainOptions = clientOptions.filter((name) => name !== 'prompt' && name !== 'answerSchema');

/** A task in the form that the HTTP contract defines; absent fields are omitted. */
export function taskView(node: Viewer, task: Task): ViewOf<typeof taskAnswer> {
  const { id, type, state, attempt, fence, agent, error, requires, swarm } = task;
  const { priority, maxAttempts, leaseMs, backoff, createdIndex, checkpoint, history } = task;
  const { approval, usage, asked } = task.extras ?? {};
  const spent = spentBy(task);
  return {
    id,
    type,
    state,
    attempt,
    fence: fence === 0 ? undefined : fence,
    agent,
    result: task.result === undefined ? undefined : shownJson(task.result),
    error,
    stack: task.extras?.stack,
    requires,
    swarm,
    queue: task.queue,
    batch: task.extras?.batch,
    row: rowOf(task),
    ...pickOptions(task.extras, plainOptions),
    approvalPayload: approval === 'vote' && asked !== undefined && isWaiting(state) ? approvalPayload(task) : undefined,
    parent: task.extras?.parent?.id,
    call: task.extras?.parent?.call,
    runners: task.extras?.runners,
    winner: task.extras?.winner,
    agreed: task.extras?.agreed,
    pickedBy: task.extras?.pickedBy,
    model: task.extras?.model,
    answers: isDisputed(task) ? answersView(task) : undefined,
    runnerOf: task.extras?.parent && raceOf(node.state(), task)?.id,
    attemptsBefore: task.extras?.attemptsBefore,
    charged: task.extras?.charged && amountsView(task.extras.charged),
    usage: usage && amountsView(usage.amounts),
    spent: spent && amountsView(spent),
    waitsFor: isWaiting(state) ? reasonsOf(node.state(), task, node.logTs()) : undefined,
    priority,
    maxAttempts,
    leaseMs,
    backoff,
    payload: shownJson(task.payload),
    createdIndex,
    retriedIndex: task.extras?.retriedIndex,
    createdAt: dateOf(task.createdTs),
    assignedAt: isHeld(state) ? dateOf(task.assignedTs) : undefined,
    startedAt: dateOf(task.assignedTs),
    waitedMs: waitedMsOf(task),
    durationMs: durationMsOf(task),
    endedAt: dateOf(task.endedTs),
    deadlineAt: dateOf(task.deadlineTs),
    notBeforeAt: isWaiting(state) && task.notBeforeTs > task.createdTs ? dateOf(task.notBeforeTs) : undefined,
    checkpoint,
    history,
    ...instructionsView(task.extras),
  };
}

function answersView(race: Task): ViewOf<typeof taskAnswer>['answers'] {
  return race.extras?.runners?.map((runner, at) => {
    const { agent, result, error = 'the cluster had no room for its outcome' } = logbookOf(race).ends.find(({ id }) => id === runner) ?? {};
    return {
      runner,
      capability: race.extras?.race?.[at] ?? '',
      agent,
      ...(result === undefined ? { error } : { result: shownJson(result) }),
    };
  });
}

/** A task as its agent gets it. */
export const handedView = ({ payload, after, prompt, answerSchema, ...task }: HandedTask): ViewOf<typeof claimedAnswer> => ({
  ...task,
  ...instructionsView({ prompt, answerSchema }),
  payload: shownJson(payload),
  after: after?.map(({ result, ...before }) => ({
    ...before,
    result: result === undefined ? undefined : shownJson(result),
    omitted: isOmitted(before.state, result) || undefined,
  })),
});

function breakerView(state: ClusterState, agent: AgentView['agent'], ts: number): ViewOf<typeof agentAnswer>['breaker'] {
  if (agent.breaker === undefined) return undefined;
  const { failures, trialTs, lastTask } = agent.breaker;
  if (trialTs === undefined) return { state: 'closed', failures };
  const failed = state.tasks.get(taskId(lastTask));
  const isIgnored = failed === undefined ? state.registry.areMostBroken : !breakersApply(state, failed, ts);
  return {
    state: isIgnored ? 'ignored' : ts < trialTs ? 'open' : 'half-open',
    failures,
    trialAt: dateOf(trialTs),
  };
}

export function agentView(
  node: Viewer,
  { agent, status, lastSeenMs, heardBy, values, report, reportedMs, evidence }: AgentView,
): ViewOf<typeof agentAnswer> {
  const { id, generation, capabilities, swarms, load, role, group, concurrency, weight, labels, ttlMs } = agent;
  const rest = restAt(node.state(), agent, node.logTs());
  return {
    id,
    generation,
    // Programs compare them with those that they gave their workers.
    capabilities: withoutBuiltIn(capabilities),
    repository: repositoryAmong(capabilities),
    steps: capabilities.includes(stepsCapability) || undefined,
    swarms,
    status,
    node: agent.node,
    load,
    lastSeenMs: lastSeenMs ?? null,
    heardBy: heardBy ?? null,
    role,
    group,
    concurrency,
    weight,
    labels,
    values,
    ttlMs,
    reported: report,
    reportedMs: reportedMs ?? null,
    breaker: breakerView(node.state(), agent, node.logTs()),
    soft: agent.soft,
    holdMs: agent.holdMs,
    queues: agent.queues,
    account: agent.account,
    rest: rest && { reason: rest.reason, until: dateOf(rest.untilTs), account: rest.account },
    drainEndsAt: dateOf(agent.drainEndsTs),
    evidence: evidence && evidenceView(evidence),
  };
}

function evidenceView({ noticedBy, measure, silenceMs, boundMs, patience, ageMs }: EvidenceView): ViewOf<typeof agentAnswer>['evidence'] {
  return {
    noticedBy: noticedBy ?? null,
    measure,
    silenceMs: silenceMs === undefined ? null : Math.round(silenceMs),
    boundMs,
    patience: patience ?? null,
    ageMs,
  };
}

/** Limit on the characters, or the `weightOfJson`, of one page: serializing more would delay the node's heartbeats. */
export const maxPageText = 4 * 1024 * 1024;

/** A page of a small table, in the order of its names. */
export function pageByName<T>(
  all: Iterable<T>,
  nameOf: (item: T) => string,
  { limit, cursor = '', search }: { readonly limit: number; readonly cursor?: string | undefined; readonly search?: string | undefined },
) {
  const isFound = searchFor(search);
  const rest = [...all].filter((item) => nameOf(item) > cursor && isFound(nameOf(item))).toSorted((a, b) => byText(nameOf(a), nameOf(b)));
  const last = rest.length > limit ? rest[limit - 1] : undefined;
  return { items: rest.slice(0, limit), cursor: last === undefined ? undefined : nameOf(last) };
}

/** The part of that which a task takes. */
export const weightOfTask = (task: Task): number =>
  weightOfJson(task.payload) + weightOfJson(task.result) + (task.extras === undefined ? 0 : otherTextOf(task));

/** The first items of a page that fit into one response; at least one. */
export function fitting<T>(items: readonly T[], lengthOf: (item: T) => number): readonly T[] {
  let length = 0;
  const end = items.findIndex((item, i) => {
    length += lengthOf(item);
    return i > 0 && length > maxPageText;
  });
  return end < 0 ? items : items.slice(0, end);
}
