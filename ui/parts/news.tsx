import type { EndTally } from '../../src/contract/history-stats.ts';
import { timeOf } from '../data/periods.ts';
import { linkTo, linkToTasks } from '../data/place.ts';
import { useReading } from '../data/reading.ts';
import { batches } from '../data/readings.ts';
import { failedStates, failuresIn, useStats } from '../data/stats.ts';
import { lastVisit, markAsSeen } from '../data/visit.ts';
import { mainCost, minute, number } from '../words.ts';
import { Ago, Card, Heading, Loaded } from './basics.tsx';
import { BatchTable } from './batch-table.tsx';
import { Causes } from './causes.tsx';
import { StatsNotes } from './trends.tsx';

const maxShown = 3;

/** The work that has ended since the last visit, or in the last day. */
export function News() {
  const visit = lastVisit.value;
  const since = visit ?? '24h';
  const read = useStats({}, since);
  const recent =
    useReading(batches).data?.items.filter(({ endedAt }) => endedAt === undefined || Date.parse(endedAt) >= timeOf(since)) ?? [];
  const lead =
    visit === undefined ? (
      'This is your first visit, so here are the last 24 hours.'
    ) : (
      <>
        {minute(Date.parse(visit))} · <Ago atMs={Date.parse(visit)} />
      </>
    );
  return (
    <>
      <Heading title="Since your last visit" lead={lead}>
        <button type="button" onClick={markAsSeen}>
          Mark as seen
        </button>
      </Heading>
      <Loaded read={read}>
        {(stats) => (
          <>
            <StatsNotes stats={stats} />
            <Totals total={stats.total} since={since} />
          </>
        )}
      </Loaded>
      {recent.length > 0 && (
        <Card title="Batches" aside={<a href={linkTo('batches')}>{recent.length > maxShown && `The newest ${maxShown} · `}All batches</a>}>
          <BatchTable items={recent.slice(0, maxShown)} />
        </Card>
      )}
      <Causes stats={read.data} filter={{ since }} most={maxShown} />
    </>
  );
}

function Totals({ total, since }: { readonly total: EndTally; readonly since: string }) {
  const counts = [
    { word: 'succeeded', state: 'succeeded', tone: 'good', count: total.succeeded },
    { word: 'failed', state: failedStates, tone: 'bad', count: failuresIn(total) },
    { word: 'cancelled', state: 'cancelled', tone: 'warn', count: total.cancelled },
  ];
  return (
    <div class="totals">
      {counts.map(({ word, state, tone, count }) => (
        <a class={count === 0 ? 'plain' : tone} href={linkToTasks({ state, since })}>
          <b>{number(count)}</b> {word}
        </a>
      ))}
      <a href={linkTo('queues')}>
        <b>{mainCost(total.usage) || '–'}</b> spent on these
      </a>
    </div>
  );
}
