import { taskArgument } from '../../core/ids.ts';
import { escapeUnseen } from '../../core/text.ts';
import type { NotifierSetup } from '../../state/notifier.ts';
import { stateOfBatch, type StoredBatch } from '../../tasks/batches.ts';
import { type GateReason, spanText } from '../../tasks/gates/gate.ts';
import type { StalledTask } from '../work/stalled-tasks.ts';

/** A message for a person, in plain text. */
export interface BatchSummary {
  readonly type: 'batch.ended' | 'batch.stalled' | 'task.stalled' | 'test';
  readonly batch: string | undefined;
  /** Tells it from other summaries of the batch. It is the same at every leader. */
  readonly occasion: string;
  readonly ts: number;
  readonly title: string;
  readonly lines: readonly string[];
  readonly data: object;
  /** The attempts whose stall it tells. */
  readonly fences?: readonly number[];
}

/** Keeps a message within the 4,096 bytes of ntfy. */
const maxLineLength = 400;

/** A batch ends again after a retry. It stalls again only after a further row has ended. */
export function occasionOf(batch: StoredBatch): string {
  const { createdIndex, changedTs, submitted, counts } = batch;
  return `${createdIndex} ${stateOfBatch(batch) === 'ended' ? `ended ${changedTs}` : `stalled ${submitted - counts.waiting - counts.running}`}`;
}

/** Without `stall`, the batch has ended. */
export function summaryOfBatch(batch: StoredBatch, stall?: GateReason): BatchSummary {
  const { id, queue, counts, createdTs, changedTs } = batch;
  const total = batch.input?.total ?? batch.submitted;
  const trialOf = batch.input?.trialOf;
  const usage = [...batch.usage].map(([unit, amount]) => [unit, amount / 1e6] as const);
  const tally = Object.entries(counts).flatMap(([state, count]) => (count === 0 ? [] : `${count} ${state}`));
  const next = stall?.next ?? `quorate ${batch.source === undefined ? 'task results --batch' : 'batch changes'} ${taskArgument(id)}`;
  const lines = [
    `${total}${trialOf === undefined ? '' : ` of ${trialOf}`} ${(trialOf ?? total) === 1 ? 'row' : 'rows'}: ${tally.join(', ')}`,
    stall?.detail ?? `It took ${spanText(changedTs - createdTs)}`,
    ...(usage.length === 0 ? [] : [`Cost: ${usage.map((pair) => pair.join('=')).join(', ')}`]),
    `Next: ${next}`,
  ];
  const event = stall === undefined ? 'ended' : 'stalled';
  return {
    type: `batch.${event}`,
    batch: id,
    occasion: occasionOf(batch),
    ts: changedTs,
    title: `Batch ${id} has ${event}`,
    lines: lines.map((line) => escapeUnseen(line, '').slice(0, maxLineLength)),
    data: { batch: id, queue, total, counts, usage: Object.fromEntries(usage), detail: stall?.detail, next },
  };
}

/** The tasks that a message names. */
const maxNamedTasks = 3;

/** One message for all attempts that have stalled since the last one. It is recorded with no batch. */
export function summaryOfStalls(stalled: readonly [StalledTask, ...StalledTask[]], ts: number): BatchSummary {
  const [{ task: first, item }] = stalled;
  const lines = stalled.slice(0, maxNamedTasks).map(({ task, item: { detail } }) => `${task.id}: ${detail}`);
  const next = stalled.length === 1 ? item.next : 'quorate waiting';
  return {
    type: 'task.stalled',
    batch: undefined,
    occasion: `${first.fence} stalled ${stalled.length}`,
    ts,
    title: stalled.length === 1 ? `Task ${first.id} has stalled` : `${stalled.length} tasks have stalled`,
    lines: [...lines, `Next: ${next}`].map((line) => escapeUnseen(line, '').slice(0, maxLineLength)),
    data: { tasks: stalled.map(({ task }) => task.id), detail: item.detail, next },
    fences: stalled.map(({ task }) => task.fence),
  };
}

export const testSummary = ({ index }: NotifierSetup, ts: number): BatchSummary => ({
  type: 'test',
  batch: undefined,
  occasion: `${index} test`,
  ts,
  title: 'A test from Quorate',
  lines: ['A summary will arrive here when a batch has ended or stalled.'],
  data: {},
});
