import type { EndTally } from '../../src/contract/history-stats.ts';
import { noEnds } from '../../src/contract/stats-sums.ts';
import type { Queue } from '../data/answers.ts';
import { usePaged } from '../data/paging.ts';
import { shownPeriod } from '../data/periods.ts';
import { filtersIn, linkTo } from '../data/place.ts';
import { isUnknown, useRead } from '../data/reading.ts';
import { change, get } from '../data/request.ts';
import { failuresIn, useTrend } from '../data/stats.ts';
import { Actions, PauseAction } from '../parts/actions.tsx';
import { Activity, Unknown } from '../parts/activity.tsx';
import { Facts, Heading, Loaded, Pill, Table } from '../parts/basics.tsx';
import { Filters, PeriodSwitch } from '../parts/filters.tsx';
import { List } from '../parts/list.tsx';
import { Shares } from '../parts/shares.tsx';
import { meanWaitMs, Trends } from '../parts/trends.tsx';
import { cost, duration, mainCost, number, sentence } from '../words.ts';

const pathOf = (name: string): string => `/v1/queues/${encodeURIComponent(name)}`;

function stateOf({ paused, closed, waiting, running }: Queue): string {
  if (paused) return 'paused';
  if (running > 0) return 'running';
  return waiting === 0 ? 'idle' : closed.length > 0 ? 'held_up' : 'waiting';
}

const Pause = ({ queue: { name, paused } }: { readonly queue: Queue }) => (
  <Actions>
    <PauseAction
      name={`Queue ${name}`}
      needs={['admin']}
      isPaused={paused}
      run={(verb) => change('PUT', pathOf(name), { paused: verb === 'pause' })}
    />
  </Actions>
);

const QueueShares = ({ queue: { waiting, running }, ends }: { readonly queue: Queue; readonly ends: EndTally }) => (
  <Shares counts={{ succeeded: ends.succeeded, failed: failuresIn(ends), cancelled: ends.cancelled, running, waiting }} />
);

export function Queues() {
  const last = shownPeriod();
  const trend = useTrend({ by: 'queue' }, last);
  const paged = usePaged<Queue>({ path: '/v1/queues', filter: filtersIn(['search']), on: ['task', 'queue'] });
  const byQueue = new Map(trend.data?.groups.map((group) => [group.key, group]));
  const cellsOf = (queue: Queue) => {
    const ends = byQueue.get(queue.name) ?? noEnds;
    return [
      <div class="name">
        <a href={linkTo('queues', queue.name)}>{queue.name}</a>
      </div>,
      <Pill state={stateOf(queue)} />,
      <QueueShares queue={queue} ends={ends} />,
      ends.ran === 0 ? '' : duration(meanWaitMs(ends)),
      mainCost(ends.usage),
      <Pause queue={queue} />,
    ];
  };
  return (
    <>
      <Heading title="Queues">
        <PeriodSwitch shown={last} />
      </Heading>
      <Trends read={trend} />
      <Filters names={['search']} />
      <section class="card">
        <List of="queues" paged={paged}>
          {(items) => (
            <Table
              heads={['Queue', 'State', 'Progress', 'Waiting time', 'Cost', 'Action']}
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

export function QueuePage({ id }: { readonly id: string }) {
  const read = useRead(id, () => get<Queue>(pathOf(id)), { on: ['task', 'queue'], againMs: () => 10_000 });
  if (isUnknown(read)) return <Unknown name={id} why={read.error.message} back="Queues" filter={{ queue: id }} />;
  const queue = read.data;
  const lead = queue && (
    <>
      <Pill state={stateOf(queue)} /> {queue.closed.map(({ detail }) => sentence(detail)).join(' ')}
    </>
  );
  return (
    <>
      <Heading title={id} lead={lead} back="Queues">
        {queue !== undefined && <Pause queue={queue} />}
      </Heading>
      <Loaded read={read}>{(found) => <Present queue={found} />}</Loaded>
      <Activity filter={{ queue: id }} />
    </>
  );
}

function Present({ queue }: { readonly queue: Queue }) {
  const { waiting, maxWaiting, running, maxRunning, rate, budget = {}, spent, strategy, task, history } = queue;
  const limits = Object.entries<unknown>(budget).flatMap(([unit, each]) =>
    typeof each === 'object' && each !== null && 'limit' in each ? [[unit, Number(each.limit)] as const] : [],
  );
  return (
    <section class="card wide">
      <QueueShares queue={queue} ends={{ ...noEnds, ...queue.tasks }} />
      <Facts
        facts={{
          Waiting: `${number(waiting)} of at most ${number(maxWaiting)}`,
          Running: maxRunning === undefined ? number(running) : `${number(running)} of at most ${number(maxRunning)}`,
          Rate: rate && `${number(rate.count)} in ${duration(rate.perMs)}`,
          Budget: limits.length > 0 && `${cost(spent) || 'nothing'} of ${cost(Object.fromEntries(limits))}`,
          Attempts: task.maxAttempts,
          Strategy: strategy,
          'History keeps': history,
        }}
      />
      {history !== 'all' && <p class="remark">The charts lack the tasks that the history of this queue doesn't keep.</p>}
    </section>
  );
}
