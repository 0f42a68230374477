import { promptLineOf } from '../../src/core/prompt-line.ts';
import type { Batch, Page, Rows } from '../data/answers.ts';
import { batchPath, changeRows } from '../data/changes.ts';
import { linkTo, linkToTasks, place } from '../data/place.ts';
import { useRead } from '../data/reading.ts';
import { change, get } from '../data/request.ts';
import { failuresIn, useTrend } from '../data/stats.ts';
import { Action, Actions, PauseAction } from '../parts/actions.tsx';
import { Card, Command, Empty, Facts, GapNote, Heading, Loaded, Pager, Pill, Since } from '../parts/basics.tsx';
import { BatchShares, BatchState, BatchTable, FailedAttempts } from '../parts/batch-table.tsx';
import { Causes } from '../parts/causes.tsx';
import { ChangeSize, CheckPill, promptIn } from '../parts/change.tsx';
import { StateChips } from '../parts/filters.tsx';
import { VerdictPill } from '../parts/review.tsx';
import { SelectionTable } from '../parts/selection.tsx';
import { TaskTable } from '../parts/task-table.tsx';
import { Trends } from '../parts/trends.tsx';
import { cost, counted, date, duration, mainCost, number, quoted } from '../words.ts';

/** A page of rows ends with each 256th at the latest, so this size divides that. */
const pageSize = 64;
/** Limits of the table of rows: the columns of the input, and the characters of a cell. */
const [maxColumns, maxCellLength] = [3, 200];
/** A pause has no event. */
const occasions = { on: ['task'], gapMs: 1000, againMs: () => 10_000 } as const;

export function Batches() {
  const { cursor } = place.value.query;
  const read = useRead(cursor ?? '', () => get<Page<Batch>>('/v1/batches', { cursor, limit: pageSize }), occasions);
  return (
    <>
      <Heading title="Batches" />
      <section class="card">
        <Loaded read={read}>
          {(page) =>
            page.items.length === 0 ? (
              <Empty title="No batches" command="quorate task submit look --from customers.csv --id spring">
                Each row of a file becomes a task, and the results come back as a table.
              </Empty>
            ) : (
              <>
                <BatchTable items={page.items} />
                <Pager page={page} />
              </>
            )
          }
        </Loaded>
      </section>
    </>
  );
}

export function BatchPage({ id }: { readonly id: string }) {
  const { state } = place.value.query;
  const read = useRead(id, () => get<Batch>(batchPath(id)), occasions);
  return (
    <>
      <Heading title={id} lead={read.data && <BatchState batch={read.data} />} back="Batches">
        {read.data !== undefined && <BatchActions batch={read.data} />}
      </Heading>
      <Loaded read={read}>
        {(batch) => (
          <>
            <Summary batch={batch} />
            {batch.source !== undefined && (
              <p>
                <a class="button" href={linkTo('reviews')}>
                  Review and land the changes
                </a>
              </p>
            )}
            <Card title="Rows" aside={<a href={linkToTasks({ batch: id })}>Search them</a>}>
              <Command text={`quorate task results --batch ${quoted(id)} -o csv > results.csv`} />
              <StateChips states={['pending', 'running', 'succeeded', 'dead', 'cancelled', 'expired']} />
              {state === undefined ? <RowTable batch={batch} /> : <TaskTable filter={{ batch: id, state }} />}
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}

const BatchActions = ({ batch: { id, state, paused, counts } }: { readonly batch: Batch }) => (
  <Actions>
    {failuresIn(counts) > 0 && (
      <Action
        label="Retry failed rows"
        run={() => changeRows(`${batchPath(id)}/retry`)}
        done={(count) => `${counted(count, 'row')} retried.`}
      />
    )}
    {(state !== 'ended' || paused) && (
      <PauseAction name={`Batch ${id}`} isPaused={paused} run={(verb) => change('POST', `${batchPath(id)}/${verb}`)} />
    )}
    {state !== 'ended' && (
      <Action
        label="Cancel the rest"
        run={() => changeRows(`${batchPath(id)}/cancel`)}
        asks={`Cancel all unfinished rows of ${id}?`}
        done={(count) => `${counted(count, 'row')} cancelled.`}
      />
    )}
  </Actions>
);

function Summary({ batch }: { readonly batch: Batch }) {
  const { id, type, queue, total, submitted, counts, usage, createdAt, startAt, endedAt } = batch;
  const trend = useTrend({ batch: id }, createdAt, endedAt);
  const ended = submitted - counts.waiting - counts.running;
  return (
    <>
      <section class="card wide">
        <BatchShares batch={batch} />
        {batch.failedAttempts !== undefined && (
          <p>
            <FailedAttempts batch={batch} />
          </p>
        )}
        <Facts
          facts={{
            Ended: `${number(ended)} of ${counted(total, 'row')} · ${Math.floor((100 * ended) / Math.max(1, total))} %`,
            Cost: cost(usage),
            Budget: batch.budget && cost(batch.budget),
            Submitted: date(Date.parse(createdAt)),
            'Not before': startAt && date(Date.parse(startAt)),
            Elapsed: endedAt === undefined ? <Since at={createdAt} /> : duration(Date.parse(endedAt) - Date.parse(createdAt)),
            Type: type,
            Queue: <a href={linkTo('queues', queue)}>{queue}</a>,
          }}
        />
      </section>
      <Trends read={trend} />
      <Causes stats={trend.data} filter={{ batch: id }} />
    </>
  );
}

function Cell({ value, isError }: { readonly value: unknown; readonly isError?: boolean }) {
  const text = typeof value === 'string' ? value : (JSON.stringify(value) ?? '');
  return text === '' ? null : (
    <span class={isError ? 'value fault' : 'value'}>{text.length > maxCellLength ? `${text.slice(0, maxCellLength)}…` : text}</span>
  );
}

const hasChanges = ({ items }: Rows): boolean => items.some((row) => row.change !== undefined);

const changeColumns = {
  heads: ['Change', 'State', 'Size', 'Check', 'Cost', 'Verdict'],
  cells: ({ row, id, state, payload, error, usage, change: made }: Rows['items'][number]) => [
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

function RowTable({ batch: { id, columns } }: { readonly batch: Batch }) {
  const { cursor = '0' } = place.value.query;
  const read = useRead(cursor, () => get<Rows>(`${batchPath(id)}/rows`, { cursor, limit: pageSize, changes: 'true' }), {
    on: ['task', 'vote'],
    gapMs: 1000,
    againMs: (page) => (hasChanges(page) ? 10_000 : undefined),
  });
  const shown = columns.slice(0, maxColumns);
  const inputOf = (payload: unknown): unknown[] =>
    shown.length === 0 ? [payload] : shown.map((name) => Reflect.get(Object(payload), name));
  const cellsOf = (row: Rows['items'][number]) => [
    row.id === undefined ? number(row.row) : <a href={linkTo('tasks', row.id)}>{number(row.row)}</a>,
    ...inputOf(row.payload).map((value) => <Cell value={value} />),
    <Pill state={row.state} />,
    row.state === 'succeeded' ? <Cell value={row.result} /> : <Cell value={row.error} isError />,
    row.durationMs !== undefined && <span class="figure">{duration(row.durationMs)}</span>,
    mainCost(row.usage),
  ];
  const heads = [
    'Row',
    ...(shown.length === 0 ? ['Input'] : shown.map((name) => name.slice(0, 24))),
    'State',
    'Result or error',
    'Duration',
    'Cost',
  ];
  return (
    <Loaded read={read}>
      {(page) => (
        <>
          <GapNote gaps={page.gaps} />
          {page.items.length === 0 ? (
            <Empty title="No rows" />
          ) : (
            <SelectionTable
              key={cursor}
              items={page.items}
              keyOf={({ row }) => `${row}`}
              {...(hasChanges(page) ? changeColumns : { heads, cells: cellsOf })}
            />
          )}
          <Pager page={page} />
        </>
      )}
    </Loaded>
  );
}
