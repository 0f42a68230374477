import { anyAnswer } from '../../contract/answers/general.ts';
import { partitionAnswer, splitsAnswer } from '../../contract/answers/partition.ts';
import { healthAnswer, statusAnswer } from '../../contract/answers/status.ts';
import { historyQuery, noQuery, readyQuery, snapshotQuery, viewQuery } from '../../contract/requests/general.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import type { Chaos } from '../faults.ts';
import { problem } from '../problem.ts';
import { route, type Route } from '../route.ts';
import { pythonSdk } from '../sdk.ts';

interface PortFacts {
  readonly host: string;
  readonly asksTokens?: boolean;
  readonly hasOpenMetrics: boolean;
  readonly isOperatorAdmin?: boolean | undefined;
  readonly chaos?: Chaos | undefined;
}

/** @param diagnostics facts about the process for bug reports. */
export const nodeRoutes = (
  node: NodeService,
  diagnostics: () => Readonly<Record<string, unknown>>,
  { host, asksTokens, hasOpenMetrics, isOperatorAdmin, chaos }: PortFacts,
): Route[] => [
  route({
    method: 'GET',
    path: '/livez',
    cell: 'own',
    needs: 'nothing',
    summary: 'Liveness: the process responds; needs no quorum',
    query: readyQuery,
    answers: { 200: healthAnswer },
    handle: () => ({ body: { status: 'ok' } }),
  }),
  route({
    method: 'GET',
    path: '/readyz',
    cell: 'own',
    needs: 'nothing',
    summary: 'Readiness: a leader is known, a majority is reachable, and all entries committed at the start are applied',
    query: readyQuery,
    answers: { 200: healthAnswer },
    handle: ({ query }) => {
      const { ok, checks } = node.readiness();
      const details = query.verbose === undefined ? {} : { checks };
      if (ok) return { body: { status: 'ok', ...details } };
      const detail = checks
        .filter((check) => !check.ok)
        .map((check) => check.detail)
        .join('; ');
      return { status: 503, body: problem(503, 'unavailable', detail, details), contentType: 'application/problem+json' };
    },
  }),
  route({
    method: 'GET',
    path: '/metrics',
    cell: 'own',
    needs: hasOpenMetrics ? 'nothing' : 'read',
    summary: 'Metrics for Prometheus',
    query: noQuery,
    answers: { 200: 'text/plain' },
    handle: async () => ({ body: await node.metrics(), contentType: 'text/plain; version=0.0.4; charset=utf-8' }),
  }),
  route({
    method: 'GET',
    path: '/v1/debug',
    cell: 'own',
    needs: 'admin',
    summary: 'Facts about this process for a bug report: its settings and its last log lines, without secrets',
    query: noQuery,
    answers: { 200: anyAnswer },
    handle: () => ({ body: diagnostics() }),
  }),
  route({
    method: 'GET',
    path: '/v1/status',
    cell: 'own',
    needs: 'read',
    summary: 'Status of this node and its view of the cluster',
    query: viewQuery,
    answers: { 200: statusAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      const port = { httpHost: host, ...(isOperatorAdmin === true && { isOperatorAdmin }) };
      return { body: { ...node.status(), ...port, chaos: chaos?.status ?? { allowed: false, faults: [] } } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/partition',
    cell: 'own',
    needs: 'read',
    summary: 'Which nodes can reach each other, the kind of split, and the state of this node',
    query: viewQuery,
    answers: { 200: partitionAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      return { body: node.partition.status() };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/partition/history',
    cell: 'own',
    needs: 'read',
    summary: 'Splits that this node has seen since its start, with their heal reports; newest last, at most `limit`',
    query: historyQuery,
    answers: { 200: splitsAnswer },
    handle: async ({ query: { consistency, limit }, read }) => {
      await read(consistency);
      return { body: node.partition.history(limit) };
    },
  }),
  snapshotRoute(node, asksTokens),
  sdkRoute,
];

const sdkRoute = route({
  method: 'GET',
  path: '/sdk/quorate.py',
  cell: 'own',
  needs: 'read',
  summary: 'A client and a worker for Python, in one file without dependencies',
  query: noQuery,
  answers: { 200: 'text/x-python' },
  handle: () => ({ body: pythonSdk(), contentType: 'text/x-python; charset=utf-8' }),
});

/** Most downloads at a time. Each holds up to a megabyte of the snapshot until its client has read it. */
const maxDownloads = 32;

function snapshotRoute(node: NodeService, askedTokens: boolean | undefined): Route {
  let downloads = 0;
  return route({
    method: 'GET',
    path: '/v1/snapshot',
    cell: 'own',
    needs: 'admin',
    summary: 'The state and the history at a linearizable point, as a checksummed file',
    isStream: true,
    query: snapshotQuery,
    answers: { 200: 'application/octet-stream' },
    async handle({ query: { history }, signal, by }) {
      if (downloads === maxDownloads)
        throw new QuorateError(failure('overloaded', `this node sends ${maxDownloads} snapshots already, which is the limit; retry later`));
      downloads++;
      const onEnded = (): void => void downloads--;
      const { index, term, file } = await node.snapshot({ history, askedTokens, signal, by }).catch((error: unknown) => {
        onEnded();
        throw error;
      });
      return {
        onEnded,
        headers: {
          'quorate-index': String(index),
          'quorate-term': String(term),
          'content-disposition': `attachment; filename="quorate-${index}.snapshot"`,
        },
        contentType: 'application/octet-stream',
        body: file,
      };
    },
  });
}
