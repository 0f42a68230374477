import * as z from 'zod';
import { isSuccession } from '../../byzantine/certificates/epoch-chain.ts';
import { votesBody } from '../../contract/requests/votes.ts';
import { cellOf, cellOfKey, cellsFrom } from '../../core/cell.ts';
import { failure, type FailureCode, QuorateError } from '../../core/errors.ts';
import { upgradeKeys } from '../../core/permit.ts';
import { parsePart } from '../route.ts';
import { type CellCall, isOutage, type Way } from './cell-call.ts';
import { joinAgents, joinedBy, mergedBy, summedStats, summing, tasksInOrderOf, waiting } from './listings.ts';
import { creatingToken, erasing, submitting, toAllCells } from './writes.ts';

/** The cell that holds what a request names; undefined if the request is for any cell. */
export type Home = (call: CellCall) => number | undefined;

const byName: Home = ({ name, own }) => cellOf(name, own.of);

/** The cell of a text in the body. An invalid body is refused where it arrives. */
const byBody =
  (schema: z.ZodType<string | undefined>): Home =>
  ({ body, own }) => {
    const name = schema.safeParse(body).data;
    return name === undefined ? undefined : cellOf(name, own.of);
  };

const withKey = z.object({ key: z.string() });
const firstChange = z.object({ changes: z.tuple([withKey], z.unknown()) });
const a2aName = z
  .object({
    params: z.object({ id: z.string().nullish(), message: z.object({ messageId: z.string(), taskId: z.string().nullish() }).nullish() }),
  })
  .transform(({ params: { id, message } }) => message?.taskId || message?.messageId || (id ?? undefined));

/** Routes whose requests have one cell, which `?cell=` can't overrule. The first pattern that fits counts. */
const homes: readonly (readonly [RegExp, Home])[] = [
  [/ \/v1\/kv\/\*$/, ({ name, own }) => (name.startsWith(upgradeKeys) ? undefined : cellOf(name, own.of))],
  [/ \/v1\/sessions\/[:*]/, ({ name, own }) => cellOfKey(`sessions/${name}`, own)],
  [/ \/v1\/(tasks|batches|groups|schedules|locks)\/:/, byName],
  [/ \/v1\/history\/tasks\/:/, byName],
  [/^POST \/v1\/txn$/, ({ body, own }) => cellOfKey(firstChange.safeParse(body).data?.changes[0].key ?? '', own)],
  [/^POST \/v1\/touch$/, ({ body, own }) => cellOfKey(withKey.safeParse(body).data?.key ?? '', own)],
  [/^PUT \/v1\/agents\/:id$/, byBody(z.object({ group: z.string() }).transform(({ group }) => group))],
  [
    /^POST \/v1\/landings/,
    byBody(
      z
        .object({ batch: z.string().optional(), tasks: z.array(z.string()).optional() })
        .transform(({ batch, tasks }) => batch ?? tasks?.[0] ?? ''),
    ),
  ],
  [/ \/v1\/(secrets|seal-keys|reservations)/, () => 0],
  [/^POST \/a2a$/, byBody(a2aName)],
];

const toFirst: Way = (call) => call.at(0);

/**
 * Asks one cell after the other, until one knows the subject. `passes`: a cell that is down is passed over, and the
 * result is that of the first cell. Otherwise a repeat could take effect in a second cell.
 */
const seeking =
  (unknown: readonly FailureCode[], firstOf: (call: CellCall) => number, { passes = false } = {}): Way =>
  async (call) => {
    let first: unknown;
    let busy: unknown;
    for (const cell of cellsFrom(firstOf(call), call.own.of))
      try {
        return await call.at(cell);
      } catch (error) {
        const mayPass = passes && cell !== call.own.number && error instanceof QuorateError && isOutage(error.failure);
        if (!mayPass && !(error instanceof QuorateError && unknown.includes(error.code))) throw error;
        if (first === undefined || (error instanceof QuorateError && error.code === 'stale_generation')) first = error;
        // That cell may know the subject, so the client should retry.
        if (error instanceof QuorateError && error.code === 'overloaded') busy = error;
      }
    throw busy ?? first;
  };

/** An agent over plain HTTP belongs to one cell, and may ask a node of any, even of one that it has left. */
const ofAgent = seeking(['unknown_agent', 'stale_generation'], ({ own }) => own.number, { passes: true });
const ofMailbox = seeking(['unknown_agent'], ({ name, own }) => cellOf(name, own.of));
const withGeneration = z.object({ generation: z.number() });

/** A generation names one registration. Without one, the request is for all. */
const ofRegistrations: Way = (call) =>
  call.query['generation'] === undefined && !withGeneration.safeParse(call.body).success ? toAllCells()(call) : ofAgent(call);

const openingVotes: Way = (call) => {
  const { own } = call;
  const cells = [parsePart(votesBody, call.body, 'body')].flat().map(({ kind, subject }) => {
    if (isSuccession(kind)) return own.number;
    const task = /^(?:end-)?task:(.*)$/s.exec(subject)?.[1];
    return task === undefined ? 0 : cellOf(task, own.of);
  });
  if (new Set(cells).size <= 1) return call.at(cells[0] ?? 0);
  throw new QuorateError(failure('invalid_argument', 'these votes belong to different cells; open those on tasks and members one by one'));
};

const ofVote = seeking(['not_found'], ({ node, name, own }) => (node.votes?.view(name) === undefined ? 0 : own.number), { passes: true });
const listingKeys: Way = (call) =>
  [call.query['prefix']].join().startsWith(upgradeKeys) ? call.at(call.own.number) : mergedBy('key')(call);
/** The answer of one cell would pass for the whole prefix. */
const watchingOneCell: Way = ({ own }) => {
  throw new QuorateError(failure('invalid_argument', `each of the ${own.of} cells has a part of the keys; watch each with ?cell=`));
};
const queueCounts = ['waiting', 'running', 'tasks', 'spent', 'closed'];

/** Routes that ask several cells, or choose one. With `?cell=` they are for that cell alone. */
const ways = new Map<string, Way>([
  ['GET /v1/kv', listingKeys],
  ['GET /v1/watch', watchingOneCell],
  ['GET /v1/sessions', mergedBy('id')],
  ['GET /v1/locks', mergedBy('name')],
  ['POST /v1/tasks', submitting],
  ['GET /v1/tasks', tasksInOrderOf('createdAt')],
  ['GET /v1/history', tasksInOrderOf('endedAt')],
  ['GET /v1/history/stats', summedStats],
  ['PUT /v1/history/settings', toAllCells()],
  ['POST /v1/history/erase', erasing],
  ['DELETE /v1/tasks', toAllCells('purged')],
  ['GET /v1/waiting', waiting],
  ['GET /v1/changes', waiting],
  ['PUT /v1/notifier', toAllCells()],
  ['DELETE /v1/notifier', toAllCells()],
  ['GET /v1/agents', mergedBy('id', joinAgents)],
  ['GET /v1/agents/:id', joinedBy(joinAgents)],
  ['DELETE /v1/agents/:id', ofRegistrations],
  ['POST /v1/agents/:id/drain', ofRegistrations],
  ['POST /v1/agents/:id/values', ofRegistrations],
  ['POST /v1/agents/:id/wake', toAllCells()],
  ['POST /v1/agents/:id/heartbeat', ofAgent],
  ['POST /v1/agents/:id/claims', ofAgent],
  ['GET /v1/agents/:id/tasks', ofAgent],
  ['GET /v1/agents/:id/messages', ofMailbox],
  ['POST /v1/agents/:id/messages', ofMailbox],
  ['POST /v1/agents/:id/messages/read', ofMailbox],
  ['GET /v1/swarms', mergedBy('name', summing('agents', 'up'))],
  ['POST /v1/swarms/:name/broadcast', toAllCells('delivered', 'reachable')],
  ['POST /v1/swarms/:name/drain', toAllCells('agents')],
  ['POST /v1/swarms/:name/messages', toAllCells('recipients')],
  ['GET /v1/batches', mergedBy('position')],
  ['GET /v1/groups', mergedBy('name')],
  ['GET /v1/schedules', mergedBy('name')],
  ['GET /v1/queues', mergedBy('name', summing(...queueCounts))],
  ['GET /v1/queues/:name', joinedBy(summing(...queueCounts))],
  ['PUT /v1/queues/:name', toAllCells(...queueCounts)],
  ['DELETE /v1/queues/:name', toAllCells()],
  ['GET /v1/routes', toFirst],
  ['PUT /v1/routes', toAllCells()],
  ['POST /v1/tokens', creatingToken],
  ['POST /v1/tokens/revoke', toAllCells()],
  ['PUT /v1/tokens/:id', toAllCells()],
  ['DELETE /v1/tokens/:id', toAllCells()],
  ['POST /v1/votes', openingVotes],
  ['GET /v1/votes', toFirst],
  ['GET /v1/votes/:id', ofVote],
  // Only the cell whose members have signed accepts a certificate.
  ['POST /v1/decisions', seeking(['bad_certificate'], () => 0, { passes: true })],
  ['GET /v1/decisions', toFirst],
  ['GET /v1/epoch', toFirst],
]);

/** The cells that serve each route. A route that is not listed is for the cell of the node that is asked. */
export function routingOf(method: string, path: string): { readonly home: Home | undefined; readonly way: Way | undefined } {
  const name = `${method} ${path}`;
  return { home: homes.find(([pattern]) => pattern.test(name))?.[1], way: ways.get(name) };
}
