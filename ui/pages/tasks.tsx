import type { Page, Task } from '../data/answers.ts';
import { linkTo, linkWith, place } from '../data/place.ts';
import { useRead, useReading } from '../data/reading.ts';
import { countIn, heldStates, queues, tasksIn, waiting, windowSize } from '../data/readings.ts';
import { get } from '../data/request.ts';
import {
  AgentLink,
  Ago,
  Empty,
  Filters,
  firstTask,
  Heading,
  Loaded,
  Pager,
  Pill,
  Progress,
  Since,
  Table,
  TaskName,
  toneOf,
} from '../parts/basics.tsx';
import { cost, number, spaced } from '../words.ts';

type Filter = Readonly<Record<string, string | undefined>>;

const filterNames = ['queue', 'type', 'agent', 'correlation'];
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
const columnSize = 12;

export function Tasks() {
  const { query } = place.value;
  const { state, view, cursor, queue } = query;
  const filter = Object.fromEntries(filterNames.map((name) => [name, query[name]]));
  const all = useReading(queues).data;
  const isTable = view === 'table' || state !== undefined;
  // The node counts tasks by queue and state only.
  const isCounted = filterNames.every((name) => name === 'queue' || query[name] === undefined);
  const countOf = (of: readonly string[]): number | undefined => (isCounted ? countIn(all, of, queue) : undefined);
  return (
    <>
      <Heading title="Tasks">
        <nav class="switch" aria-label="View">
          <a href={linkWith({ view: undefined, state: undefined })} aria-current={!isTable}>
            Board
          </a>
          <a href={linkWith({ view: 'table' })} aria-current={isTable}>
            Table
          </a>
        </nav>
      </Heading>
      <Filters names={filterNames} />
      {all !== undefined && countIn(all, states) === 0 ? (
        <section class="card">
          <Empty title="No tasks" command={firstTask}>
            A task waits in a queue until an agent claims it. Finished tasks are kept for an hour.
          </Empty>
        </section>
      ) : isTable ? (
        <>
          <nav class="chips" aria-label="States">
            <a href={linkWith({ state: undefined, view: 'table' })} aria-current={state === undefined}>
              all
            </a>
            {states
              .filter((each) => each === state || countIn(all, [each]) > 0)
              .map((each) => (
                <a key={each} href={linkWith({ state: each })} aria-current={each === state}>
                  {spaced(each)} <b>{countOf([each])?.toLocaleString('en')}</b>
                </a>
              ))}
          </nav>
          <section class="card">
            <TaskTable filter={{ ...filter, state, cursor }} />
          </section>
        </>
      ) : (
        <div class="board">
          <Column of={['blocked']} filter={filter} countOf={countOf} />
          <Column of={['pending', 'retry_wait']} filter={filter} countOf={countOf} />
          <Column of={heldStates} filter={filter} countOf={countOf} />
          <NeedsColumn queue={queue} />
          <Column of={['succeeded']} filter={filter} countOf={countOf} />
          <Column of={['dead']} filter={filter} countOf={countOf} />
        </div>
      )}
    </>
  );
}

export function TaskTable({ filter }: { readonly filter: Filter }) {
  const read = useRead(JSON.stringify(filter), () => get<Page<Task>>('/v1/tasks', { ...filter, order: 'newest', limit: windowSize }), {
    on: ['task'],
    gapMs: 1000,
  });
  return (
    <Loaded read={read}>
      {(page) => (
        <>
          {page.items.length === 0 ? (
            <Empty title={page.cursor === undefined ? 'No such tasks' : 'No such tasks among the newest ones'} />
          ) : (
            <Table
              heads={['Task', 'State', 'Agent', 'Queue', 'Attempt', 'Cost', 'Created']}
              items={page.items}
              keyOf={({ id }) => id}
              cells={(task) => [
                <TaskName task={task} />,
                <Pill state={task.state} />,
                <AgentLink id={task.agent} />,
                task.queue,
                task.attempt === 0 ? '' : `${task.attempt} of ${task.maxAttempts}`,
                cost(task.usage),
                <Ago atMs={Date.parse(task.createdAt)} />,
              ]}
            />
          )}
          <Pager page={page} />
        </>
      )}
    </Loaded>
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
  const needing = new Set(useReading(waiting).data?.items.map(({ task }) => task));
  const items = read.data?.items.filter(({ id }) => !needing.has(id)) ?? [];
  const isCut = read.data?.cursor !== undefined;
  const count = isCut ? (countOf(of)?.toLocaleString('en') ?? `${items.length}+`) : items.length;
  return (
    <section class={`column ${toneOf(state)}`}>
      <h2>
        <a href={linkWith({ state })}>
          {state} <b>{count}</b>
        </a>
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
      {isCut && <a href={linkWith({ state })}>See all</a>}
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
          {assignedAt === undefined ? <span>{cost(usage).split(' · ')[0]}</span> : <Since at={assignedAt} />}
        </p>
      )}
    </li>
  );
}

function NeedsColumn({ queue }: { readonly queue: string | undefined }) {
  const items = useReading(waiting).data?.items.filter((item) => (queue ?? item.queue) === item.queue) ?? [];
  return (
    <section class="column warn">
      <h2>
        <a href={linkTo('decisions')}>
          needs you <b>{number(items.length)}</b>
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
