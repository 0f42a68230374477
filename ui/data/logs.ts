import type * as z from 'zod';
import type { LogRow } from '../../sim/picture/logs.ts';
import type { logOutlineAnswer } from '../../src/contract/answers/log.ts';
import type { LogOutline } from '../../src/contract/log-comparison.ts';
import type { Page, Reach } from './answers.ts';
import { Reading } from './reading.ts';
import { send } from './request.ts';
import { reach } from './stream.ts';

// The stream's rows have each node's term and commit index. While a term lasts, a log only grows by entries of that
// term, so the page continues the logs from the rows, and costs a calm cluster no request.

type Outline = z.infer<typeof logOutlineAnswer>;
type Row = Reach['rows'][number];

const unsettledMs = 2000;

export const outlines = new Reading(async (): Promise<Page<Outline>> => (await send('/v1/log/terms?of=voters')).json(), {
  on: ['links'],
  gapMs: 1000,
  againMs: ({ items }) => {
    const rows = reach.peek()?.rows ?? [];
    return items.every((log) => rows.some((row) => continues(row, log))) ? undefined : unsettledMs;
  },
});

const continues = ({ node, fresh, leader, term }: Row, log: Outline): boolean =>
  node === log.node && fresh && leader !== undefined && term === (log.terms.at(-1)?.term ?? log.term);

/** The log with the entries that its node has committed since it answered. */
function continued(log: Outline, row: Row): LogOutline {
  const { term, commitIndex } = row;
  if (!continues(row, log) || commitIndex <= log.commitIndex) return log;
  const lastIndex = Math.max(log.lastIndex, commitIndex);
  const from = log.terms.at(-1)?.from ?? log.lastIndex + 1;
  return { ...log, commitIndex, lastIndex, terms: [...log.terms.slice(0, -1), { term, from, to: lastIndex }] };
}

/** Committed entries are the same in all logs, so this node's log shows those of a node that was not asked. */
function committedPart(own: LogOutline, { commitIndex }: Row): LogOutline {
  const end = Math.min(own.commitIndex, commitIndex);
  const terms = own.terms.filter(({ from }) => from <= end).map((run) => ({ ...run, to: Math.min(run.to, end) }));
  return { commitIndex: end, lastIndex: end, terms, replaced: [] };
}

export function logRows({ node: self, rows }: Reach, answers: readonly Outline[]): readonly LogRow[] {
  const answered = rows.map((row): LogRow | undefined => {
    const log = answers.find(({ node }) => node === row.node);
    const isLeader = row.fresh ? row.leader === row.node : log?.role === 'leader';
    return log && { node: row.node, log: continued(log, row), remark: isLeader ? 'leader' : '' };
  });
  const own = answered.find((row) => row?.node === self)?.log;
  return rows.map((row, i) => {
    const log = row.fresh && own !== undefined ? committedPart(own, row) : undefined;
    return answered[i] ?? { node: row.node, log, remark: log === undefined ? 'does not answer' : 'at least' };
  });
}
