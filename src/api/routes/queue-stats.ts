import * as z from 'zod';
import type { NodeService } from '../../node/service.ts';
import { boundsMs, type Durations, Figures } from '../../tasks/figures.ts';
import { taskStates } from '../../tasks/task.ts';
import { answerParts } from '../answers.ts';
import { route, type Route } from '../route.ts';
import { readQuery } from '../schemas.ts';
import { dateOf, pageByName } from '../views.ts';
import { pagesQuery, queueParams } from '../work-schemas.ts';
import { queueNamed } from './queues.ts';

const { named, pageOf } = answerParts;
const [int, date] = [z.int(), z.iso.datetime()];

const durations = named(
  'Durations',
  z.object({
    count: int,
    sumMs: int,
    maxMs: int,
    p50Ms: int.describe('at least half took no longer'),
    p99Ms: int,
    counts: z.array(int).describe('one for each of boundsMs, and one for all that took longer'),
  }),
);
const figures = z.object({
  submitted: int,
  waited: durations,
  ran: durations,
  ends: z.array(z.object({ state: z.enum(taskStates), reason: z.string().optional(), count: int })),
  breakersOpened: int,
  outages: int,
  mostWaiting: int,
});
const summary = figures.extend({
  queue: z.string(),
  since: date.describe('this node has counted everything after this time'),
  waiting: int,
  running: int,
});
const total = z.object({ at: date, succeeded: int, mostWaiting: int });
const shared = {
  boundsMs: z.array(int),
  breakersOpen: int.describe('of all agents'),
  ruleCache: z.object({ hits: int, misses: int }).describe('of all queues, since this node loaded its state'),
};

/** The numbers of work. Each node has its own, from the events that it has seen. */
export const queueStatsRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/queue-stats',
    needs: 'read',
    summary: 'The work of each queue in the last hour, ordered by name',
    query: pagesQuery,
    answers: { 200: pageOf(summary).extend({ ...shared, minutes: z.array(total).describe('sums over the queues of this page') }) },
    handle: async ({ query, read }) => {
      await read(query.consistency);
      const { items, cursor } = pageByName(node.state().queues.values(), ({ name }) => name, query);
      return { body: { items: items.map(({ name }) => summaryOf(node, name)), cursor, ...sharedOf(node), minutes: totalsOf(node, items) } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/queues/:name/stats',
    needs: 'read',
    summary: 'The work of a queue in the last hour, and in each minute in which it did some',
    params: queueParams,
    query: readQuery,
    answers: { 200: summary.extend({ ...shared, minutes: z.array(figures.extend({ at: date })) }) },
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

function summaryOf(node: NodeService, queue: string): object {
  const { sinceTs, minutes } = node.queueStats.lastHour(queue, node.logTs());
  const { waiting, held } = node.state().tasks.of(queue);
  const sum = minutes.reduce((all, minute) => all.add(minute.figures), new Figures());
  sum.mostWaiting = Math.max(sum.mostWaiting, waiting);
  return { queue, since: dateOf(sinceTs), waiting, running: held, ...viewOf(sum) };
}

/** Each minute of the last hour, the oldest first. */
function totalsOf(node: NodeService, queues: readonly { readonly name: string }[]): z.infer<typeof total>[] {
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

function sharedOf(node: NodeService): object {
  const { registry, rules } = node.state();
  return { boundsMs, breakersOpen: registry.broken, ruleCache: rules.lookups };
}

function viewOf({ submitted, waited, ran, ends, breakersOpened, outages, mostWaiting }: Figures): object {
  return { submitted, waited: durationsView(waited), ran: durationsView(ran), ends, breakersOpened, outages, mostWaiting };
}

function durationsView(all: Durations): object {
  const { count, sumMs, maxMs, counts } = all;
  return { count, sumMs, maxMs, p50Ms: all.quantileMs(0.5), p99Ms: all.quantileMs(0.99), counts };
}
