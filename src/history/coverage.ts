import type { Routine } from '../storage/routine.ts';
import type { HistoryTable } from '../tasks/history-table.ts';
import type { HistoryCoverage } from '../wire/history.ts';
import type { Block, RecordStretch, TimedStretch } from '../wire/history-block.ts';
import type { HistoryContext } from './ports.ts';
import type { Gap } from './queries.ts';
import { clipped, uncovered, unionOf } from './stretches.ts';

// The records that a node has, on its disk or in drafts. `covered ∪ missing = [floor, state.history.to)`.

export const coveredBy = ({ store, drafts }: HistoryContext): readonly TimedStretch[] => unionOf([...store.covered, ...drafts.all]);

export function missingAt({ store, drafts, state }: HistoryContext): readonly TimedStretch[] {
  const waiting = unionOf(drafts.all);
  return store.lacking(state().history).flatMap((stretch) => uncovered(stretch, waiting));
}

/** The missing records that are not too old anyway. */
export function gapsAt(context: HistoryContext): readonly Gap[] {
  const horizonTs = context.state().history.horizonAt(context.logTs());
  return missingAt(context).filter(({ lastTs }) => lastTs > horizonTs);
}

export const coverageAt = (context: HistoryContext): HistoryCoverage => ({
  floor: context.store.control.floor,
  covered: coveredBy(context),
  gaps: gapsAt(context),
});

/** The block without the records that were erased, by their ids or by the floor. */
export const withoutErased = (block: Block, history: HistoryTable): Block => ({
  ...block,
  records: block.records.filter((record) => record.ts > history.floorTs && !history.isErased(record)),
});

/** The records at the end of a stretch, as they may leave this node; undefined if it lacks them. */
export function* lastBlockIn({ store, drafts, state }: HistoryContext, stretch: RecordStretch): Routine<Block | undefined> {
  const last = stretch.to - 1;
  const head = store.headAt(last);
  const block = head === undefined ? drafts.all.find(({ from, to }) => from <= last && last < to) : yield* store.read(head, true);
  // The floor may have risen into the block while it was read.
  const from = Math.max(stretch.from, store.control.floor.position);
  return block === undefined || from > last ? undefined : withoutErased(clipped(block, { from, to: stretch.to }), state().history);
}
