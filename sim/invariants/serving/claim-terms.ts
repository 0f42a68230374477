import type { ClaimRequest, HandedTask } from '../../../src/replica/work/claims.ts';
import { maxConcurrency } from '../../../src/state/bounds.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { defaultQueue, type Task, wasLost } from '../../../src/tasks/task.ts';
import type { QuestionOf } from '../../../src/wire/questions.ts';

export const fits = ({ agent, generation, types }: ClaimRequest, task: Task): boolean =>
  task.agent === agent && task.generation === generation && (types?.includes(task.type) ?? true);

/** True if the agent is told what the state says of the task. */
export function isTrueTo(task: Task, handed: HandedTask, { queues, ts }: ClusterState): boolean {
  const hasBudget = queues.get(task.queue)?.settings.budget !== undefined;
  const isLast = task.attempt - (task.extras?.attemptsBefore ?? 0) === task.maxAttempts;
  const { deadlineMs = Infinity, queue = defaultQueue } = handed;
  const { steps = [], retries = [], waits = [] } = task.extras?.logbook ?? {};
  const leftMs = Math.max(0, (task.deadlineTs ?? Infinity) - ts);
  return (
    (['type', 'payload', 'attempt', 'fence', 'leaseMs'] as const).every((field) => handed[field] === task[field]) &&
    (['correlation', 'traceparent', 'tracestate', 'baggage'] as const).every((field) => handed[field] === task.extras?.[field]) &&
    queue === task.queue &&
    (handed.steps ?? 0) === steps.length + retries.length + waits.length &&
    handed.mustBegin === (task.extras?.attemptTimeoutMs !== undefined || hasBudget || isLast || wasLost(task)) &&
    // The log's time may have stood still.
    (leftMs === Infinity ? deadlineMs === leftMs : deadlineMs >= 0 && deadlineMs <= leftMs)
  );
}

const slotsOf = (claims: readonly ClaimRequest[]): number => claims.reduce((sum, { max }) => sum + max, 0);

/** True if the report offers the leader just what these claims can take. */
export function addsUp(
  { slots, types, byType, maxText = Infinity }: QuestionOf<'claim'>,
  claims: readonly ClaimRequest[],
  version: number,
): boolean {
  const named = new Set(claims.flatMap<string | undefined>((claim) => claim.types ?? [undefined]));
  const hasTypes = named.has(undefined) ? types === undefined : types?.length === named.size && types.every((type) => named.has(type));
  if (slots !== Math.min(slotsOf(claims), maxConcurrency) || !hasTypes) return false;
  if (version < 5 || slots === 0) return byType === undefined && maxText === Infinity;
  const naming = (type: string | undefined) =>
    claims.filter((claim) => (type === undefined ? claim.types === undefined : claim.types?.includes(type) === true));
  return (
    maxText === claims.reduce((sum, claim) => sum + (claim.maxText ?? Infinity), 0) &&
    [...named].every((type) => slotsOf(naming(type)) === (byType === undefined ? slotsOf(claims) : byType.get(type)))
  );
}
