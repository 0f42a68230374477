import { useRef, useState } from 'preact/hooks';
import { agreedText } from '../../src/contract/agreement.ts';
import { promptLineOf } from '../../src/core/prompt-line.ts';
import { answerFieldsIn, cellText, resultColumns } from '../../src/table/result-columns.ts';
import type { Batch, Page, Rows, Task } from '../data/answers.ts';
import { batchPath } from '../data/changes.ts';
import { usePaged } from '../data/paging.ts';
import { linkTo, linkWith, place } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { get, taskPath } from '../data/request.ts';
import { downloadRows } from '../data/rows.ts';
import { counted, cut, duration, mainCost, number, sentence } from '../words.ts';
import { Action } from './actions.tsx';
import { Dispute } from './answers.tsx';
import { Card, Pill } from './basics.tsx';
import { ChangeSize, CheckPill, promptIn } from './change.tsx';
import { Filters, StateChips } from './filters.tsx';
import { List } from './list.tsx';
import { VerdictPill } from './review.tsx';
import { SelectionTable } from './selection.tsx';

type Row = Rows['items'][number];

/** A node's page of rows ends with each 256th at the latest, so this size divides that. */
const pageSize = 64;
/** The columns of the input that stand before the answers. The others follow them, so that the answers are in sight. */
const leadingColumns = 2;
/** Limit of the columns of the input, and of the answers. */
const maxColumns = 50;
/** Limit of the characters of a cell. */
const maxCellLength = 200;

/** The rows of a batch, with their search and their downloads. */
export function BatchRows({ batch }: { readonly batch: Batch }) {
  const { id, disputed, submitted } = batch;
  const { state, find, cursor } = place.value.query;
  const read = usePaged<Row>({
    path: `${batchPath(id)}/rows`,
    filter: { state, search: find },
    extras: { changes: 'true' },
    size: pageSize,
    on: ['task', 'vote'],
    gapMs: 1000,
    againMs: (page) => (hasChanges(page) ? 10_000 : undefined),
  });
  const searched = read.isSearching === true ? read.data?.cursor : undefined;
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
        {batch.counts.running === 0 && batch.counts.waiting > 0 && !batch.paused && <Obstacle batch={batch} />}
        <div class="row-tools">
          <Filters names={['find']} />
          <div class="actions">
            <Action label="Download workbook" needs={[]} run={save('xlsx')} done={`${id}.xlsx is saved.`} />
            <Action label="Download CSV" needs={[]} run={save('csv')} done={`${id}.csv is saved.`} />
          </div>
        </div>
        {notes.map((note) => (
          <p class="remark">{sentence(note)}</p>
        ))}
        <StateChips
          states={[...(disputed === undefined ? ['pending', 'running'] : ['disputed']), 'succeeded', 'dead', 'cancelled', 'expired']}
        />
        <List of="rows" paged={read}>
          {(items) => <RowTable key={location.hash} batch={batch} page={{ items }} hasMore={(read.data?.cursor ?? cursor) !== undefined} />}
        </List>
      </Card>
    </>
  );
}

/** Says why the first waiting row doesn't start, for example because no worker is up. */
function Obstacle({ batch: { id: batch, disputed = 0 } }: { readonly batch: Batch }) {
  const load = async () => {
    const first = async (state: string, limit: number) => (await get<Page<Task>>('/v1/tasks', { batch, state, limit })).items;
    const row =
      (await first('pending', 1))[0] ?? (await first('blocked', Math.min(disputed + 1, 1000))).find(({ answers }) => answers === undefined);
    return { row: await readTask(row?.id) };
  };
  const { id, waitsFor: [reason] = [] } = useRead(`${batch} ${disputed}`, load, { on: [], againMs: () => 5000 }).data?.row ?? {};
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

const RowTable = ({ batch, page, hasMore }: { readonly batch: Batch; readonly page: Page<Row>; readonly hasMore: boolean }) => (
  <div class={hasChanges(page) ? 'stack' : 'sheet'} tabIndex={0} role="group" aria-label="The table of rows">
    <SelectionTable
      items={page.items}
      hasMore={hasMore}
      keyOf={({ row }) => `${row}`}
      {...(hasChanges(page) ? changeColumns : answerColumns(batch, page))}
    />
  </div>
);

function answerColumns(batch: Batch, { items }: Page<Row>) {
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
  return text === '' ? null : <span class={isError ? 'value fault' : 'value'}>{cut(text, maxCellLength)}</span>;
}

const hasChanges = ({ items }: Page<Row>): boolean => items.some((row) => row.change !== undefined);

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
