import * as z from 'zod';
import { isMembershipKind } from '../../byzantine/certificates/epoch-chain.ts';
import { votesBody } from '../../contract/requests/votes.ts';
import { cellOf, cellOfKey, cellsFrom } from '../../core/cell.ts';
import { failure, type FailureCode, QuorateError } from '../../core/errors.ts';
import { upgradeKeys } from '../../core/permit.ts';
import type { CellRule, HomeRule, WayRule } from '../cell-rule.ts';
import { parsePart } from '../route.ts';
import { type CellCall, isOutage, type Way } from './cell-call.ts';
import { joinAgents, joinedBy, mergedBy, summedStats, summing, tasksInOrderOf, waiting } from './listings.ts';
import { creatingToken, erasing, submitting, toAllCells, toEachTask } from './writes.ts';

/** The cell that holds what a request names; undefined if the request is for any cell. */
export type Home = (call: CellCall) => number | undefined;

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

const homes: Readonly<Record<HomeRule, Home>> = {
  byName: ({ name, own }) => cellOf(name, own.of),
  byKey: ({ name, own }) => (name.startsWith(upgradeKeys) ? undefined : cellOf(name, own.of)),
  bySession: ({ name, own }) => cellOfKey(`sessions/${name}`, own),
  byKeyInBody: ({ body, own }) => cellOfKey(withKey.safeParse(body).data?.key ?? '', own),
  byFirstKeyInBody: ({ body, own }) => cellOfKey(firstChange.safeParse(body).data?.changes[0].key ?? '', own),
  byGroupInBody: byBody(z.object({ group: z.string() }).transform(({ group }) => group)),
  byLandedWork: byBody(
    z
      .object({ batch: z.string().optional(), tasks: z.array(z.string()).optional() })
      .transform(({ batch, tasks }) => batch ?? tasks?.[0] ?? ''),
  ),
  byA2aTask: byBody(a2aName),
  onlyFirst: () => 0,
};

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
    if (isMembershipKind(kind)) return own.number;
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

const ways: Readonly<Record<WayRule, Way>> = {
  first: (call) => call.at(0),
  findAgent: ofAgent,
  findRegistrations: ofRegistrations,
  findMailbox: ofMailbox,
  findVote: ofVote,
  // Only the cell whose members have signed accepts a certificate.
  findSigners: seeking(['bad_certificate'], () => 0, { passes: true }),
  listKeys: listingKeys,
  listAgents: mergedBy('id', joinAgents),
  listTasksByCreation: tasksInOrderOf('createdAt'),
  listTasksByEnd: tasksInOrderOf('endedAt'),
  listWaiting: waiting,
  joinAgent: joinedBy(joinAgents),
  sumStats: summedStats,
  watchOneCell: watchingOneCell,
  submitTasks: submitting,
  eachTask: toEachTask,
  eraseHistory: erasing,
  createToken: creatingToken,
  openVotes: openingVotes,
};

const isHomeRule = (rule: string): rule is HomeRule => rule in homes;

/** The code of a route's rule. Without a home and a way, the route serves the cell of the node that is asked. */
export function routingOf(rule: CellRule): { readonly home?: Home; readonly way?: Way } {
  if (rule === 'own') return {};
  if (typeof rule === 'string') return isHomeRule(rule) ? { home: homes[rule] } : { way: ways[rule] };
  const { sum = [] } = rule;
  if (rule.all === 'list') return { way: mergedBy(rule.by, summing(...sum)) };
  return { way: rule.all === 'read' ? joinedBy(summing(...sum)) : toAllCells(...sum) };
}
