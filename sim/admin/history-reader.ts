import type { Random } from '../../src/core/random.ts';
import type { Gap, Reach } from '../../src/history/queries.ts';
import type { Assembly } from '../../src/node/assembly.ts';
import { promiseOf } from '../../src/storage/routine.ts';
import type { HistoryRecord } from '../../src/tasks/history-records.ts';
import type { HistoryIsOfTheLog } from '../invariants/history.ts';

/** The records of one id, the ends in one state, or all ends from a time on. */
export type HistoryQuery = { readonly id: string } | { readonly state?: 'dead' | 'expired'; readonly since?: number };

const meets = (record: HistoryRecord, query: HistoryQuery): boolean =>
  'id' in query
    ? record.id === query.id
    : record.kind === 'end' && record.ts >= (query.since ?? 0) && (query.state ?? record.task.state) === record.task.state;

/** Reads at a node in pages of drawn lengths, and has the result checked. @throws QuorateError if the node refuses. */
export async function readHistory(
  { service, history, replica }: Assembly,
  query: HistoryQuery,
  random: Random,
  ofTheLog: HistoryIsOfTheLog,
): Promise<void> {
  const erasedBefore = ofTheLog.erased;
  await service.readPoint('linearizable');
  const within = { from: 0, to: replica.state.history.to };
  const noteFloor = async (): Promise<void> => {
    within.from = Math.max(within.from, (await promiseOf(history.coverage())).floor.position);
  };
  const found: HistoryRecord[] = [];
  const gaps: Gap[] = [];
  const take = (record: HistoryRecord): 'next' | 'stop' => {
    found.push(record);
    return random.below(40) === 0 ? 'stop' : 'next';
  };
  let reach: Reach = { order: random.below(2) === 0 ? 'oldest' : 'newest', full: true };
  await noteFloor();
  do {
    const page = await ('id' in query
      ? service.history.lookup({ ...reach, key: query.id }, take)
      : service.history.scan({ ...reach, since: query.since, state: query.state && [query.state] }, take));
    gaps.push(...page.gaps);
    reach = { ...reach, cursor: page.cursor };
    await noteFloor();
  } while (reach.cursor !== undefined);
  if (reach.order === 'newest') found.reverse();
  ofTheLog.checkRead({ node: replica.id, isWanted: (record) => meets(record, query), within, erasedBefore, found, gaps });
}
