import { hash } from 'node:crypto';
import type { PayloadList } from '../../../src/client/calls/row-feed.ts';
import { rowContent } from '../../../src/contract/row-content.ts';
import { counted } from '../../../src/core/text.ts';
import { readBatch } from '../../cli/answers/batches.ts';
import { usageError } from '../../cli/errors.ts';
import { HistoryPages } from '../../cli/history-pages.ts';
import type { Session } from '../../cli/session.ts';
import { rowPages } from './results.ts';

/** For each row of a list, the number of an equal row of the batch that has succeeded, or 0. */
export interface EqualRows {
  readonly batch: string;
  readonly rows: readonly number[];
}

/** Matches rows by their content, wherever they stand. Rows that are equal to each other are matched in their order. */
export async function equalRows(list: PayloadList, batch: string, session: Session): Promise<EqualRows> {
  const { prompt, counts, columns } = await readBatch(batch, session);
  const digestOf = (payload: unknown): string => hash('sha256', rowContent(payload, prompt), 'binary');
  const earlier = new Map<string, number[]>();
  let lost = counts.succeeded;
  for await (const page of rowPages(batch, new HistoryPages(session), { state: 'succeeded' }))
    for (const { row, payload } of page) {
      const digest = digestOf(payload);
      if (earlier.get(digest)?.push(row) === undefined) earlier.set(digest, [row]);
      lost--;
    }
  const unfinished = counts.waiting + counts.running;
  if (unfinished > 0) session.printer.note(`batch ${batch} has ${counted(unfinished, 'unfinished row')}, which can't be reused`);
  if (lost > 0)
    session.printer.note(`The cluster no longer has ${counted(lost, 'answer')} of batch ${batch}; see \`quorate history status\``);
  for (const equal of earlier.values()) equal.reverse();
  const rows: number[] = [];
  for await (const payload of list.payloads) {
    const equal = earlier.get(digestOf(payload)) ?? [];
    rows.push((equal.length > 1 ? equal.pop() : equal[0]) ?? 0);
  }
  const other = [...list.columns, ...columns].find((name) => name !== '' && list.columns.includes(name) !== columns.includes(name));
  if (other !== undefined && rows.every((row) => row === 0))
    throw usageError(
      `no answer of batch ${batch} can be reused, because only ${columns.includes(other) ? 'that batch' : 'this file'} has the column ${other}`,
      'give the file the same columns, or leave out --reuse to run all rows',
    );
  return { batch, rows };
}
