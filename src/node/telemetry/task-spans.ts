import { baggageOf } from '../../core/trace-headers.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { indexOfFence, type Task } from '../../tasks/task.ts';
import { textHash } from '../../tasks/text-hash.ts';
import { isLoss } from '../../tasks/transitions.ts';
import type { Attributes, SpanName, TraceSpan } from './spans.ts';
import type { StepTime } from './step-times.ts';
import { sendSpanOf, submitterOf, type TracedTask } from './trace-context.ts';
import { type IdSeed, spanIdOf } from './trace-ids.ts';

export type TaskChange = StateEvent & { readonly kind: 'task' };

/** An event that ended a wait or an attempt, or that made a task wait for something else than an agent. */
export type TraceStep =
  | { readonly kind: 'wait'; readonly event: TaskChange; readonly why: string }
  | { readonly kind: 'attempt'; readonly event: TaskChange; readonly error: string | undefined; readonly isFirst: boolean }
  | { readonly kind: 'behind_key' | 'delayed' | 'revived'; readonly event: TaskChange };

/** A part of a task's life, which becomes a span. */
export type Stretch = { readonly startTs: number; readonly endTs: number } & (
  | { readonly kind: 'wait'; readonly name: string; readonly why: string }
  | { readonly kind: 'attempt'; readonly event: TaskChange; readonly attempt: number; readonly error: string | undefined }
);

const maxErrorLength = 1024;
const operation = (name: string): Attributes => ({ 'messaging.operation.type': name, 'messaging.operation.name': name });
const system = { 'messaging.system': 'quorate' };
const sending = operation('send');
const processing = operation('process');
const answered: ReadonlySet<unknown> = new Set(['failed', 'attempts_exhausted', 'not_retryable']);

export const attemptOutcomes = ['succeeded', 'failed', 'lost', 'cancelled', 'released'] as const;

/** How an attempt has ended, by the event in which the task left its agent. */
export function attemptOutcomeOf({ state, reason }: TaskChange): (typeof attemptOutcomes)[number] {
  if (state === 'succeeded') return state;
  if (state === 'cancelled' || state === 'expired') return 'cancelled';
  return answered.has(reason) ? 'failed' : isLoss(reason) ? 'lost' : 'released';
}

/** Cuts the time from a task's submission to its last step into waits and attempts, without gaps. */
export function stretchesOf(createdTs: number, steps: readonly TraceStep[]): readonly Stretch[] {
  const stretches: Stretch[] = [];
  let ts = createdTs;
  let isBehindKey = false;
  let hasRun = false;
  let assignment: TaskChange | undefined;
  const wait = (name: string, why: string, endTs: number): void => {
    stretches.push({ kind: 'wait', name, why, startTs: ts, endTs });
    ts = endTs;
  };
  for (const step of steps) {
    const { event } = step;
    if (step.kind === 'attempt') {
      const startTs = event.ts - (event.ran?.ms ?? 0);
      const known = assignment?.fence === event.fence ? assignment : undefined;
      // A plain first assignment is no step. Others are missing if they lie before this node's snapshot.
      if (known === undefined) wait(`assigned ${indexOfFence(event.fence)}`, step.isFirst ? 'no_agent' : 'unknown', startTs);
      const attempt = step.isFirst ? 1 : (known ?? event).attempt;
      stretches.push({ kind: 'attempt', event, attempt, error: step.error, startTs, endTs: event.ts });
      ts = event.ts;
      hasRun = true;
    } else if (step.kind === 'wait') {
      const dueTs = event.waitedMs === undefined ? ts : event.ts - event.waitedMs;
      if (dueTs > ts) wait(`due ${event.index}`, hasRun ? 'backoff' : 'delay', dueTs);
      wait(`${event.state} ${event.index}`, isBehindKey && step.why === 'no_agent' ? 'key' : step.why, event.ts);
      if (event.state === 'assigned') {
        assignment = event;
        isBehindKey = false;
      }
    } else if (step.kind === 'revived') ts = event.ts;
    else if (step.kind === 'behind_key') isBehindKey = true;
  }
  return stretches;
}

/** The spans of a task that has ended with this event: `send`, and one below it for each stretch. */
export function taskSpans(task: TracedTask & Pick<Task, 'type' | 'queue'>, stretches: readonly Stretch[], end: TaskChange): TraceSpan[] {
  const { type, createdTs } = task;
  const send = sendSpanOf(task);
  const { traceId, traceState } = send;
  const common = commonAttributes(task);
  const spans: TraceSpan[] = [
    {
      traceId,
      spanId: send.spanId,
      traceState,
      parentSpanId: submitterOf(task)?.spanId,
      name: `send ${type}`,
      kind: 'producer',
      startTs: createdTs,
      endTs: createdTs,
      attributes: [system, common, sending],
    },
  ];
  for (const stretch of stretches) {
    const ending = stretch === stretches.at(-1) ? end : undefined;
    spans.push(stretchSpan(stretch, { send, type, common, ending }));
  }
  return spans;
}

/** One span for each saved step: below its attempt, or below `send` if it is a wait or that attempt is forgotten. */
export function stepSpans(
  task: TracedTask & Pick<Task, 'type' | 'queue'>,
  stretches: readonly Stretch[],
  steps: readonly StepTime[],
): TraceSpan[] {
  if (steps.length === 0) return [];
  const { traceId, spanId, traceState, seed } = sendSpanOf(task);
  const common = commonAttributes(task);
  const fences = new Set(stretches.flatMap((stretch) => (stretch.kind === 'attempt' ? stretch.event.fence : [])));
  return steps.map(({ name, type, fence, startedTs, ts, failed }) => ({
    traceId,
    traceState,
    spanId: spanIdOf(seed, textHash(`step ${name} ${fence}`)),
    parentSpanId: (type === 'run' || type === 'spawn') && fences.has(fence) ? spanIdOf(seed, fence) : spanId,
    name: `step ${name}`,
    kind: 'internal',
    startTs: startedTs,
    endTs: ts,
    attributes: [system, common, { 'quorate.step.name': name, 'quorate.step.kind': type }],
    error: failed ? 'failed' : undefined,
  }));
}

interface Surroundings {
  readonly send: SpanName & { readonly seed: IdSeed };
  readonly type: string;
  readonly common: Attributes;
  /** Set if the task has ended with this stretch. */
  readonly ending: TaskChange | undefined;
}

function stretchSpan(stretch: Stretch, { send, type, common, ending }: Surroundings): TraceSpan {
  const { startTs, endTs } = stretch;
  const isWait = stretch.kind === 'wait';
  const outcome = isWait ? undefined : attemptOutcomeOf(stretch.event);
  const hasFailed = !isWait && (outcome === 'failed' || outcome === 'lost' || ending?.state === 'dead');
  const errorType = ending?.state === 'expired' ? 'expired' : hasFailed ? (stretch.event.reason ?? 'failed') : undefined;
  const own = isWait ? [{ 'quorate.wait.reason': stretch.why }] : attemptAttributes(stretch.event, stretch.attempt);
  const result = { 'quorate.outcome': outcome, 'quorate.task.state': ending?.state, 'error.type': errorType };
  return {
    traceId: send.traceId,
    traceState: send.traceState,
    spanId: spanIdOf(send.seed, isWait ? textHash(stretch.name) : stretch.event.fence),
    parentSpanId: send.spanId,
    name: `${isWait ? 'wait' : 'process'} ${type}`,
    kind: isWait ? 'internal' : 'consumer',
    startTs,
    endTs,
    attributes: [system, common, ...own, result],
    error: (isWait ? undefined : errorType && stretch.error?.slice(-maxErrorLength)) ?? errorType,
    link: isWait ? undefined : send,
  };
}

function commonAttributes({ id, type, queue, extras }: Pick<Task, 'id' | 'type' | 'queue' | 'extras'>): Attributes {
  const attributes: Record<string, string | undefined> = {
    'messaging.destination.name': type,
    'messaging.message.id': id,
    'messaging.message.conversation_id': extras?.correlation,
    'quorate.queue': queue,
    'quorate.correlation': extras?.correlation,
  };
  // With a prefix, so that a submitter can't forge the other attributes.
  if (extras?.baggage !== undefined) for (const [name, value] of baggageOf(extras.baggage)) attributes[`baggage.${name}`] = value;
  return attributes;
}

function attemptAttributes({ fence, ran }: TaskChange, attempt: number): readonly Attributes[] {
  const basic = [processing, { 'quorate.agent': ran?.agent, 'quorate.attempt': attempt, 'quorate.fence': fence }];
  if (ran?.usage === undefined) return basic;
  const amounts = Object.entries(ran.usage);
  const usage = Object.fromEntries(amounts.map(([unit, amount]) => [`quorate.usage.${unit}`, amount]));
  // Tokens are the only sign that the agent is a language model.
  const tokens = amounts.filter(([unit]) => unit.endsWith('tokens'));
  if (tokens.length === 0) return [...basic, usage];
  const model = Object.fromEntries(tokens.map(([unit, amount]) => [`gen_ai.usage.${unit === 'tokens' ? 'total_tokens' : unit}`, amount]));
  return [...basic, { ...usage, 'gen_ai.operation.name': 'invoke_agent', 'gen_ai.agent.name': ran.agent, ...model }];
}
