import type * as z from 'zod';
import { allQueueStatsAnswer, queueStatsAnswer } from '../../contract/answers/queue-stats.ts';
import { pagesQuery, readQuery } from '../../contract/requests/general.ts';
import { queueParams } from '../../contract/requests/queues.ts';
import type { Listed, ViewOf } from '../../contract/view.ts';
import type { NodeService } from '../../node/service.ts';
import { boundsMs, type Durations, Figures } from '../../tasks/figures.ts';
import { route, type Route } from '../route.ts';
import { dateOf, pageByName } from '../views.ts';
import { queueNamed } from './queues.ts';

/** The numbers of work. Each node has its own, from the events that it has seen. */
export const queueStatsRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/queue-stats',
    cell: 'own',
    needs: 'read',
    summary: 'The work of each queue in the last hour, ordered by name',
    query: pagesQuery,
    answers: { 200: allQueueStatsAnswer },
    handle: async ({ query, read }) => {
      await read(query.consistency);
      const { items, cursor } = pageByName(node.state().queues.values(), ({ name }) => name, query);
      return { body: { items: items.map(({ name }) => summaryOf(node, name)), cursor, ...sharedOf(node), minutes: totalsOf(node, items) } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/queues/:name/stats',
    cell: 'own',
    needs: 'read',
    summary: 'The work of a queue in the last hour, and in each minute in which it did some',
    params: queueParams,
    query: readQuery,
    answers: { 200: queueStatsAnswer },
    handle: async ({ params, query: { consistency }, read }) => {
      await read(consistency);
      const { name } = queueNamed(node, params.name);
      const minutes = node.queueStats
        .lastHour(name, node.logTs())
        .minutes.map((each) => ({ at: dateOf(each.ts), ...viewOf(each.figures) }));
      return { body: { ...summaryOf(node, name), ...sharedOf(node), minutes } };
    },
  }),
];

function summaryOf(node: NodeService, queue: string): Listed<typeof allQueueStatsAnswer> {
  const { sinceTs, minutes } = node.queueStats.lastHour(queue, node.logTs());
  const { waiting, held } = node.state().tasks.of(queue);
  const sum = minutes.reduce((all, minute) => all.add(minute.figures), new Figures());
  sum.mostWaiting = Math.max(sum.mostWaiting, waiting);
  return { queue, since: dateOf(sinceTs), waiting, running: held, ...viewOf(sum) };
}

/** Each minute of the last hour, the oldest first. */
function totalsOf(node: NodeService, queues: readonly { readonly name: string }[]): z.infer<typeof allQueueStatsAnswer>['minutes'] {
  const ts = node.logTs();
  const totals = Array.from({ length: 60 }, (_, ago) => ({ ts: ts - (ts % 60_000) - ago * 60_000, succeeded: 0, mostWaiting: 0 }));
  for (const { name } of queues) {
    const { sinceTs, minutes } = node.queueStats.lastHour(name, ts);
    let at = minutes.length - 1;
    let { waiting } = node.state().tasks.of(name);
    for (const each of totals) {
      const own = minutes[at]?.ts === each.ts ? minutes[at--]?.figures : undefined;
      // In a minute without events, no more tasks waited than in the minutes around it.
      const before = minutes[at]?.figures.mostWaiting ?? (each.ts >= sinceTs && minutes.length === 0 ? waiting : 0);
      waiting = own?.mostWaiting ?? Math.min(waiting, before);
      each.mostWaiting += waiting;
      for (const { state, count } of own?.ends ?? []) if (state === 'succeeded') each.succeeded += count;
    }
  }
  return totals.toReversed().map(({ ts: minuteTs, ...sums }) => ({ at: new Date(minuteTs).toISOString(), ...sums }));
}

function sharedOf(node: NodeService): Pick<ViewOf<typeof queueStatsAnswer>, 'boundsMs' | 'breakersOpen' | 'ruleCache'> {
  const { registry, rules } = node.state();
  return { boundsMs, breakersOpen: registry.broken, ruleCache: rules.lookups };
}

function viewOf({
  submitted,
  waited,
  ran,
  ends,
  breakersOpened,
  outages,
  mostWaiting,
}: Figures): Omit<ViewOf<typeof queueStatsAnswer>['minutes'][number], 'at'> {
  return { submitted, waited: durationsView(waited), ran: durationsView(ran), ends, breakersOpened, outages, mostWaiting };
}

function durationsView(all: Durations): ViewOf<typeof queueStatsAnswer>['waited'] {
  const { count, sumMs, maxMs, counts } = all;
  const quantiles = { p50Ms: all.quantileMs(0.5), p95Ms: all.quantileMs(0.95), p99Ms: all.quantileMs(0.99), p999Ms: all.quantileMs(0.999) };
  return { count, sumMs, maxMs, ...quantiles, counts };
}
