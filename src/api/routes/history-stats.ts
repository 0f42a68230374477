import { statsAnswer, statsQuery } from '../../contract/history-stats.ts';
import type { EndVisitor } from '../../history/queries.ts';
import type { NodeService } from '../../node/service.ts';
import { gapsView } from '../history-views.ts';
import { EndCounts } from '../past/end-counts.ts';
import { route, type Route } from '../route.ts';

/** More than for a listing, because the answer stays small. */
const maxExamined = 100_000;

export const historyStatsRoute = (node: NodeService): Route =>
  route({
    method: 'GET',
    path: '/v1/history/stats',
    cell: 'sumStats',
    needs: 'read',
    summary: 'Counts, times and usage of ended tasks, by group and over time, and the causes of their failures',
    query: statsQuery,
    answers: { 200: statsAnswer },
    handle: async ({ query, by, read, signal }) => {
      await read(query.consistency);
      const counts = new EndCounts(query);
      const count: EndVisitor = ({ task, ts }, sequel) => {
        if (sequel !== undefined && query.count === 'tasks') counts.addUsage(task, ts);
        else counts.add(task, ts);
        return counts.isFull ? 'stop' : 'next';
      };
      const { cursor, gaps } = await node.history.scan({ ...query, order: 'newest', full: false, maxExamined }, count, { signal, by });
      return { body: { ...counts.view(query.maxCauses), cursor: cursor?.toString(), gaps: gapsView(gaps) } };
    },
  });
