import type { Random } from '../../src/core/random.ts';
import type { Gap, Reach } from '../../src/history/queries.ts';
import type { Assembly } from '../../src/node/assembly.ts';
import { promiseOf } from '../../src/storage/routine.ts';
import type { HistoryRecord } from '../../src/tasks/history-records.ts';
import type { HistoryIsOfTheLog } from '../invariants/history.ts';

/** The records of one id, the ends in one state, or all ends from a time on. */
export type Wish = { readonly id: string } | { readonly state?: 'dead' | 'expired'; readonly since?: number };

const meets = (record: HistoryRecord, wish: Wish): boolean =>
  'id' in wish
    ? record.id === wish.id
    : record.kind === 'end' && record.ts >= (wish.since ?? 0) && (wish.state ?? record.task.state) === record.task.state;

/** Reads at a node in pages of drawn lengths, and has the result checked. @throws QuorateError if the node refuses. */
export async function readHistory(
  { service, history, replica }: Assembly,
  wish: Wish,
  random: Random,
  book: HistoryIsOfTheLog,
): Promise<void> {
  const erasedBefore = book.erased;
  await service.readPoint('linearizable');
  const within = { from: 0, to: replica.state.history.to };
  const noteFloor = async (): Promise<void> => {
    within.from = Math.max(within.from, (await promiseOf(history.coverage())).floor.position);
  };
  const [found, gaps]: [HistoryRecord[], Gap[]] = [[], []];
  const take = (record: HistoryRecord): 'next' | 'stop' => {
    found.push(record);
    return random.below(40) === 0 ? 'stop' : 'next';
  };
  let reach: Reach = { order: random.below(2) === 0 ? 'oldest' : 'newest', full: true };
  await noteFloor();
  do {
    const page = await ('id' in wish
      ? service.history.lookup({ ...reach, key: wish.id }, take)
      : service.history.scan({ ...reach, since: wish.since, state: wish.state && [wish.state] }, take));
    gaps.push(...page.gaps);
    reach = { ...reach, cursor: page.cursor };
    await noteFloor();
  } while (reach.cursor !== undefined);
  if (reach.order === 'newest') found.reverse();
  book.checkRead({ node: replica.id, isWanted: (record) => meets(record, wish), within, erasedBefore, found, gaps });
}
