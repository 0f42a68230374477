import type { Task } from '../data/answers.ts';
import { filtersIn, linkTo, linkWith, place } from '../data/place.ts';
import { useRead, useReading } from '../data/reading.ts';
import { countIn, heldStates, queues, tasksIn, waiting } from '../data/readings.ts';
import { type Filter, hasEnded } from '../data/search.ts';
import { Card, Heading, Loaded, Progress, Since, TaskName, toneOf } from '../parts/basics.tsx';
import { Filters, StateChips } from '../parts/filters.tsx';
import { TaskTable } from '../parts/task-table.tsx';
import { mainCost, number, spaced } from '../words.ts';

const fieldNames = ['search', 'label', 'type', 'agent', 'queue', 'batch', 'prefix', 'correlation', 'last', 'since', 'until'];
/** Filters that links set. They get a field only then. */
const linkedNames = ['cause'];
const filterNames = [...fieldNames, ...linkedNames, 'state'];
/** The board shows the present, and takes only these. */
const boardNames = ['queue', 'type', 'agent', 'correlation'];
const tableNames = filterNames.filter((name) => !boardNames.includes(name));
const states = [
  'blocked',
  'pending',
  'retry_wait',
  'assigned',
  'running',
  'cancelling',
  'succeeded',
  'dead',
  'cancelled',
  'expired',
] as const satisfies readonly Task['state'][];
const columnSize = 6;

export function Tasks() {
  const { query } = place.value;
  const isTable = query['view'] === 'table' || tableNames.some((name) => query[name] !== undefined);
  return (
    <>
      <Heading title="Tasks">
        <nav class="switch" aria-label="View">
          <a href={linkWith(Object.fromEntries(['view', ...tableNames].map((name) => [name, undefined])))} aria-current={!isTable}>
            Board
          </a>
          <a href={linkWith({ view: 'table' })} aria-current={isTable}>
            Table
          </a>
        </nav>
      </Heading>
      <Filters names={[...fieldNames, ...linkedNames.filter((name) => query[name] !== undefined)]} />
      {isTable ? <StateChips states={states} view="table" /> : <Board filter={filtersIn(boardNames)} />}
      <Card title="Present and past" aside="the newest first">
        <TaskTable filter={filtersIn(filterNames)} />
      </Card>
    </>
  );
}

function Board({ filter }: { readonly filter: Filter }) {
  const { queue } = filter;
  const all = useReading(queues).data;
  // The node counts tasks by queue and state only.
  const isCounted = boardNames.every((name) => name === 'queue' || filter[name] === undefined);
  const countOf = (of: readonly string[]): number | undefined => (isCounted && all !== undefined ? countIn(all, of, queue) : undefined);
  return all !== undefined && countIn(all, states) === 0 ? null : (
    <div class="board">
      <Column of={['blocked']} filter={filter} countOf={countOf} />
      <Column of={['pending', 'retry_wait']} filter={filter} countOf={countOf} />
      <Column of={heldStates} filter={filter} countOf={countOf} />
      <NeedsColumn queue={queue} />
      <Column of={['succeeded']} filter={filter} countOf={countOf} />
      <Column of={['dead']} filter={filter} countOf={countOf} />
    </div>
  );
}

interface ColumnProps {
  /** The first state names the column. */
  readonly of: readonly [Task['state'], ...Task['state'][]];
  readonly filter: Filter;
  readonly countOf: (states: readonly string[]) => number | undefined;
}

function Column({ of, filter, countOf }: ColumnProps) {
  const [state] = of;
  const order = state === 'succeeded' || state === 'dead' ? 'newest' : 'oldest';
  const read = useRead(JSON.stringify(filter), () => tasksIn(of, { ...filter, order, limit: columnSize }), {
    on: state === 'running' ? ['task', 'progress'] : ['task'],
    gapMs: 1000,
  });
  const items = read.data?.items ?? [];
  const isCut = read.data?.cursor !== undefined;
  const countText = (wanted: string): string => {
    if (read.data === undefined) return '–';
    const shown = items.filter((task) => task.state === wanted).length;
    if (!isCut) return number(shown);
    return countOf([wanted])?.toLocaleString('en') ?? (shown < columnSize ? number(shown) : `${shown}+`);
  };
  return (
    <section class={`column ${toneOf(state)}`}>
      <h2>
        {of
          .filter((each) => each === state || items.some((task) => task.state === each))
          .map((each) => (
            <a href={linkWith({ state: each })}>
              {spaced(each)} <b>{countText(each)}</b>
            </a>
          ))}
      </h2>
      <Loaded read={read}>
        {() => (
          <ul>
            {items.map((task) => (
              <TaskCard key={task.id} task={task} />
            ))}
          </ul>
        )}
      </Loaded>
      {(isCut || hasEnded(state)) && <a href={linkWith({ state: of.join() })}>{hasEnded(state) ? 'All, with the history' : 'See all'}</a>}
    </section>
  );
}

function TaskCard({ task }: { readonly task: Task }) {
  const { state, agent, assignedAt, waitsFor, error, usage } = task;
  const why = state === 'dead' ? error : waitsFor?.[0]?.detail;
  return (
    <li data-item>
      <TaskName task={task} />
      <Progress task={task} />
      {why !== undefined && <p class="why">{why}</p>}
      {agent !== undefined && (
        <p class="foot">
          <span>{agent}</span>
          {assignedAt === undefined ? <span>{mainCost(usage)}</span> : <Since at={assignedAt} />}
        </p>
      )}
    </li>
  );
}

function NeedsColumn({ queue }: { readonly queue: string | undefined }) {
  const { data } = useReading(waiting);
  const items = data?.items.filter((item) => (queue ?? item.queue) === item.queue) ?? [];
  return (
    <section class="column warn">
      <h2>
        <a href={linkTo('decisions')}>
          needs you <b>{data === undefined ? '–' : `${number(items.length)}${data.isCut ? '+' : ''}`}</b>
        </a>
      </h2>
      <ul>
        {items.slice(0, columnSize).map(({ task, title, detail, queue: name }) => (
          <li data-item>
            <div class="name">
              <a href={task === undefined ? linkTo('decisions') : linkTo('tasks', task)}>{title ?? task ?? `Queue ${name}`}</a>
            </div>
            <p class="why">{detail}</p>
          </li>
        ))}
      </ul>
      {items.length > columnSize && <a href={linkTo('decisions')}>See all</a>}
    </section>
  );
}
