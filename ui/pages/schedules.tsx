import type { Schedule, Task } from '../data/answers.ts';
import { usePaged } from '../data/paging.ts';
import { filtersIn, linkTo } from '../data/place.ts';
import { isUnknown, useRead } from '../data/reading.ts';
import { status } from '../data/readings.ts';
import { change, get, taskPath } from '../data/request.ts';
import { hasEnded } from '../data/search.ts';
import { nowMs } from '../data/stream.ts';
import { Actions, PauseAction } from '../parts/actions.tsx';
import { Activity, Unknown } from '../parts/activity.tsx';
import { Ago, Empty, Facts, Heading, Loaded, Pill, Progress, Table } from '../parts/basics.tsx';
import { Filters } from '../parts/filters.tsx';
import { List } from '../parts/list.tsx';
import { date, elapsed } from '../words.ts';

/** Each row reads its last task. */
const pageSize = 50;
/** A change of a schedule has no event. */
const occasions = { on: ['task', 'queue'], gapMs: 1000, againMs: () => 10_000 } as const;

const pathOf = (name: string): string => `/v1/schedules/${encodeURIComponent(name)}`;
const stateOf = ({ paused, nextAt }: Schedule): string => (paused ? 'paused' : nextAt === null ? 'ended' : 'active');

const Pause = ({ schedule: { name, paused } }: { readonly schedule: Schedule }) => (
  <Actions>
    <PauseAction
      name={`Schedule ${name}`}
      needs={['admin']}
      isPaused={paused === true}
      run={(verb) => change('POST', `${pathOf(name)}/${verb}`)}
    />
  </Actions>
);

const Next = ({ schedule: { paused, nextAt } }: { readonly schedule: Schedule }) =>
  paused || nextAt === null ? (
    <>none</>
  ) : (
    <span class="figure" title={date(Date.parse(nextAt))}>
      in {elapsed(Date.parse(nextAt) - nowMs.value)}
    </span>
  );

function LastRun({ id }: { readonly id: string }) {
  const task = useRead(id, () => get<Task>(taskPath(id)), { on: [], againMs: ({ state }) => (hasEnded(state) ? undefined : 2000) }).data;
  return task === undefined ? null : (
    <div>
      <Pill state={task.state} />{' '}
      <a href={linkTo('tasks', id)}>
        <Ago atMs={Date.parse(task.createdAt)} />
      </a>
      <Progress task={task} />
    </div>
  );
}

const cellsOf = (schedule: Schedule) => [
  <div class="name">
    <a href={linkTo('schedules', schedule.name)}>{schedule.name}</a>
    <span class="quiet">{schedule.task.type}</span>
  </div>,
  <Pill state={stateOf(schedule)} />,
  <>
    <code>{schedule.cron}</code> <span class="quiet">{schedule.tz}</span>
  </>,
  <Next schedule={schedule} />,
  schedule.lastTask && <LastRun id={schedule.lastTask} />,
  <Pause schedule={schedule} />,
];

export function Schedules() {
  const paged = usePaged<Schedule>({ path: '/v1/schedules', filter: filtersIn(['search']), size: pageSize, ...occasions });
  const empty = (
    <Empty title="No schedules" command="quorate schedule set nightly '0 2 * * *' --type report">
      A schedule submits a task at each date of a cron pattern.
    </Empty>
  );
  return (
    <>
      <Heading title="Schedules" />
      <Filters names={['search']} />
      <section class="card">
        <List of="schedules" paged={paged} empty={empty}>
          {(items) => (
            <Table
              heads={['Schedule', 'State', 'Dates', 'Next', 'Last task', 'Action']}
              items={items}
              keyOf={({ name }) => name}
              cells={cellsOf}
            />
          )}
        </List>
      </section>
    </>
  );
}

export function SchedulePage({ id }: { readonly id: string }) {
  const read = useRead(id, () => get<Schedule>(pathOf(id)), occasions);
  // The ids of its tasks begin with its name, which is in braces if the cluster has cells.
  const prefix = status.read.value.data?.cell === undefined ? `${id}@` : `{${id}}@`;
  if (isUnknown(read)) return <Unknown name={id} why={read.error.message} back="Schedules" filter={{ prefix }} />;
  return (
    <>
      <Heading title={id} lead={read.data && <Pill state={stateOf(read.data)} />} back="Schedules">
        {read.data !== undefined && <Pause schedule={read.data} />}
      </Heading>
      <Loaded read={read}>
        {(schedule) => (
          <section class="card wide">
            <Facts
              facts={{
                Dates: <code>{schedule.cron}</code>,
                'Time zone': schedule.tz,
                Next: <Next schedule={schedule} />,
                'Last task': schedule.lastTask && <LastRun id={schedule.lastTask} />,
                Type: schedule.task.type,
                Queue: schedule.task.queue,
                Overlap: schedule.overlap,
                'Missed dates': schedule.missed,
              }}
            />
          </section>
        )}
      </Loaded>
      <Activity filter={{ prefix }} usualPeriod="7d" />
    </>
  );
}
