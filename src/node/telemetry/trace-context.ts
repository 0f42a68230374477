import { validTraceparent } from '../../core/trace-headers.ts';
import type { Task } from '../../tasks/task.ts';
import { textHash } from '../../tasks/text-hash.ts';
import type { SpanName } from './spans.ts';
import { contextOf, type IdSeed, idSeedOf, spanIdOf, traceIdOf } from './trace-ids.ts';

// The place of a task in a trace, and the choice of traces. Both follow from the log alone.

/** For each class, the share of its traces that is sent, from 0 to 1. */
export type TraceShares = Readonly<Record<'failed' | 'retried' | 'slow' | 'decision' | 'task' | 'key', number>>;

/** The facts of a task that never change. Its id alone is not enough, because a later task may have the same. */
export type TracedTask = Pick<Task, 'id' | 'createdTs' | 'extras'>;

interface Submitter extends SpanName {
  readonly isSampled: boolean;
}

/** The span of the submitting request. Undefined if there is none, or W3C Trace Context calls it invalid. */
export function submitterOf({ extras }: Pick<Task, 'extras'>): Submitter | undefined {
  const traceparent = validTraceparent(extras?.traceparent);
  if (traceparent === undefined) return undefined;
  const [, traceId = '', spanId = '', flags = ''] = traceparent.split('-');
  return { traceId, spanId, isSampled: (Number.parseInt(flags, 16) & 1) === 1 };
}

/** The only span of a trace, named after its subject. */
export function soleSpanOf(subject: string): SpanName {
  const seed = idSeedOf(subject);
  return { traceId: traceIdOf(seed), spanId: spanIdOf(seed, 0) };
}

/** The span `send` of a task. The id of an attempt's span is that of the same seed with its fence. */
export function sendSpanOf(task: TracedTask): SpanName & { readonly seed: IdSeed } {
  const seed = idSeedOf(task.id, task.createdTs);
  return { traceId: submitterOf(task)?.traceId ?? traceIdOf(seed), spanId: spanIdOf(seed, 0), traceState: task.extras?.tracestate, seed };
}

/** Whether a subject is in this share. One that is in a share is also in every larger one. */
export const isInShare = (subject: string, share: number): boolean => share >= 1 || (share > 0 && textHash(subject) / 2 ** 53 < share);

/** Tasks of one trace are chosen together. */
export function isChosen(task: TracedTask, share: number): boolean {
  const submitter = submitterOf(task);
  return submitter?.isSampled === true || isInShare(submitter?.traceId ?? traceIdOf(idSeedOf(task.id, task.createdTs)), share);
}

/** The context of an attempt for its agent. It is sampled if a quick success of the attempt would be sent. */
export function traceparentOf(task: TracedTask, { fence, attempt }: Pick<Task, 'fence' | 'attempt'>, shares: TraceShares): string {
  const isSampled = isChosen(task, attempt > 1 ? shares.retried : shares.task);
  return contextOf(idSeedOf(task.id, task.createdTs), fence, isSampled, submitterOf(task)?.traceId);
}
