import { signal } from '@preact/signals';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { agreedText } from '../../src/contract/agreement.ts';
import { promptLineOf } from '../../src/core/prompt-line.ts';
import { answerFieldsIn, cellText, resultColumns } from '../../src/table/result-columns.ts';
import type { Batch, Rows, Task } from '../data/answers.ts';
import { linkTo, linkWith, place } from '../data/place.ts';
import { type Read, useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { downloadRows, findRows } from '../data/rows.ts';
import { counted, duration, mainCost, number, sentence } from '../words.ts';
import { Action } from './actions.tsx';
import { Dispute } from './answers.tsx';
import { Card, Empty, GapNote, Loaded, Pager, Pill } from './basics.tsx';
import { ChangeSize, CheckPill, promptIn } from './change.tsx';
import { Filters, StateChips } from './filters.tsx';
import { VerdictPill } from './review.tsx';
import { SelectionTable } from './selection.tsx';

type Row = Rows['items'][number];

/** The columns of the input that stand before the answers. The others follow them, so that the answers are in sight. */
const leadingColumns = 2;
/** Limits of the table: the columns of the input or of the answers, and the characters of a cell. */
const [maxColumns, maxCellLength] = [50, 200];

/** The rows of a batch, with their search and their downloads. */
export function BatchRows({ batch }: { readonly batch: Batch }) {
  const { id, disputed, submitted } = batch;
  const { state, find } = place.value.query;
  const { read, searched } = useRows(id);
  const [notes, setNotes] = useState<readonly string[]>([]);
  const save = (format: 'csv' | 'xlsx') => async () => setNotes(await downloadRows(batch, format));
  return (
    <>
      {state === 'disputed' && <NextDispute rows={read.data?.items ?? []} />}
      <Card title="Rows" aside={searched && `searched ${number(Number(searched))} of ${number(submitted)}…`}>
        {disputed !== undefined && disputed > 0 && state !== 'disputed' && (
          <p class="remark">
            <b>The agents don't agree on {counted(disputed, 'row')}.</b>{' '}
            <a href={linkWith({ state: 'disputed', find: undefined })}>Pick the answers</a>
          </p>
        )}
        {batch.counts.running === 0 && !batch.paused && <Obstacle rows={read.data?.items ?? []} />}
        <div class="row-tools">
          <Filters names={['find']} />
          <div class="actions">
            <Action label="Download workbook" run={save('xlsx')} done={`${id}.xlsx is saved.`} />
            <Action label="Download CSV" run={save('csv')} done={`${id}.csv is saved.`} />
          </div>
        </div>
        {notes.map((note) => (
          <p class="remark">{sentence(note)}</p>
        ))}
        <StateChips
          states={[...(disputed === undefined ? ['pending', 'running'] : ['disputed']), 'succeeded', 'dead', 'cancelled', 'expired']}
        />
        <Loaded read={read}>
          {(page) => (
            <>
              <GapNote gaps={page.gaps} />
              {page.items.length > 0 ? (
                <RowTable key={location.hash} batch={batch} page={page} />
              ) : (
                <Empty title={searched ? 'Searching…' : (state ?? find) === undefined ? 'No rows' : 'No such rows'} />
              )}
              {searched === undefined && <Pager page={page} />}
            </>
          )}
        </Loaded>
      </Card>
    </>
  );
}

/** The rows that the address asks for. A first search shows its finds at once, with the last `searched` row. */
function useRows(id: string): { readonly read: Read<Rows>; readonly searched?: string | undefined } {
  const { cursor = '0', state, find } = place.value.query;
  const key = JSON.stringify([id, cursor, state, find]);
  const search = useMemo(() => ({ partial: signal<Rows | undefined>(undefined), left: new AbortController() }), [key]);
  useEffect(() => () => search.left.abort(), [search]);
  const goesOn = (found: Rows): boolean => {
    search.partial.value = found;
    return !search.left.signal.aborted;
  };
  const read = useRead(key, () => findRows(id, { state, search: find }, cursor, goesOn), {
    on: ['task', 'vote'],
    gapMs: 1000,
    againMs: (page) => (hasChanges(page) ? 10_000 : undefined),
  });
  if ((read.data ?? read.error) !== undefined) return { read };
  return { read: { data: search.partial.value }, searched: search.partial.value?.cursor };
}

/** Says why the first waiting row doesn't start, for example because no worker is up. */
function Obstacle({ rows }: { readonly rows: readonly Row[] }) {
  const id = rows.find(({ state, disputed }) => state === 'pending' || (state === 'blocked' && !disputed))?.id;
  const { data } = useRead(id ?? '', () => readTask(id), { on: [], againMs: () => 3000 });
  const [reason] = data?.waitsFor ?? [];
  return reason === undefined ? null : (
    <p class="remark">
      <b>No row is running.</b> <a href={linkTo('tasks', id)}>{id}</a>: {reason.detail}
    </p>
  );
}

const readTask = async (id: string | undefined): Promise<Task | undefined> => (id === undefined ? undefined : await get(taskPath(id)));

/** One disputed row after the other. A row stays until it is decided, also if an earlier row becomes disputed. */
function NextDispute({ rows }: { readonly rows: readonly Row[] }) {
  const shown = useRef<string | undefined>(undefined);
  const id = (shown.current = (rows.find((row) => row.id === shown.current) ?? rows[0])?.id);
  const { data } = useRead(id ?? '', () => readTask(id), { on: [] });
  return data === undefined ? null : <Dispute key={id} task={data} />;
}

const RowTable = ({ batch, page }: { readonly batch: Batch; readonly page: Rows }) => (
  <div class={hasChanges(page) ? 'stack' : 'sheet'} tabIndex={0} role="group" aria-label="The table of rows">
    <SelectionTable items={page.items} keyOf={({ row }) => `${row}`} {...(hasChanges(page) ? changeColumns : answerColumns(batch, page))} />
  </div>
);

function answerColumns(batch: Batch, { items }: Rows) {
  const all = resultColumns(batch, answerFieldsIn(batch, items));
  const ofKind = (kind: string) =>
    all
      .filter((column) => column.kind === kind)
      .slice(0, maxColumns)
      .map((column) => ({ head: column.name.slice(0, 40) || '(no name)', cell: (row: Row) => <Cell value={column.valueOf(row)} /> }));
  const input = ofKind('input');
  const rest = all.find(({ kind, name }) => kind === 'outcome' && name.endsWith('result'));
  const errorOf = ({ state, error }: Row): string | undefined => (state === 'succeeded' ? undefined : error);
  const columns = [
    { head: 'Row', cell: ({ id, row }: Row) => (id === undefined ? number(row) : <a href={linkTo('tasks', id)}>{number(row)}</a>) },
    ...input.slice(0, leadingColumns),
    ...ofKind('answer'),
    ...(rest === undefined ? [] : [{ head: 'Result', cell: (row: Row) => <Cell value={rest.valueOf(row)} /> }]),
    { head: 'State', cell: ({ state, disputed }: Row) => <Pill state={disputed ? 'disputed' : state} /> },
    ...(batch.disputed === undefined ? [] : [{ head: 'Agreed', cell: (row: Row) => <Cell value={row.agreed && agreedText(row)} /> }]),
    ...(items.some(errorOf) ? [{ head: 'Error', cell: (row: Row) => <Cell value={errorOf(row)} isError /> }] : []),
    ...input.slice(leadingColumns),
    { head: 'Duration', cell: ({ durationMs }: Row) => durationMs !== undefined && <span class="figure">{duration(durationMs)}</span> },
    { head: 'Cost', cell: ({ usage }: Row) => mainCost(usage) },
    ...(batch.models === undefined ? [] : [{ head: 'Model', cell: ({ model }: Row) => <Cell value={model} /> }]),
  ];
  return { heads: columns.map(({ head }) => head), cells: (row: Row) => columns.map(({ cell }) => cell(row)) };
}

function Cell({ value, isError }: { readonly value: unknown; readonly isError?: boolean }) {
  const text = cellText(value);
  return text === '' ? null : (
    <span class={isError ? 'value fault' : 'value'}>{text.length > maxCellLength ? `${text.slice(0, maxCellLength)}…` : text}</span>
  );
}

const hasChanges = ({ items }: Rows): boolean => items.some((row) => row.change !== undefined);

const changeColumns = {
  heads: ['Change', 'State', 'Size', 'Check', 'Cost', 'Verdict'],
  cells: ({ row, id, state, payload, error, usage, change: made }: Row) => [
    <div class="name">
      {id === undefined ? (
        row
      ) : (
        <a href={linkTo('tasks', id)}>{`${row}. ${promptLineOf(payload) ?? promptIn(payload)?.slice(0, maxCellLength) ?? id}`}</a>
      )}
      {state !== 'succeeded' && <Cell value={error} isError />}
      <Cell value={made?.answer} />
    </div>,
    <Pill state={state} />,
    made && <ChangeSize change={made} />,
    made && <CheckPill change={made} />,
    mainCost(usage),
    made && (
      <>
        {made.revision && <a href={linkTo('tasks', made.revision)}>revision</a>} <VerdictPill change={made} />
      </>
    ),
  ],
};
