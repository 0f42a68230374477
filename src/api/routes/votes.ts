import { isMembershipKind } from '../../byzantine/certificates/epoch-chain.ts';
import { evidenceAnswer, openedVotesAnswer, voteAnswer, votesAnswer } from '../../contract/answers/votes.ts';
import { noQuery, viewQuery } from '../../contract/requests/general.ts';
import { ballotBody, type VoteBody, voteParams, voteQuery, votesBody, votesQuery } from '../../contract/requests/votes.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isObject } from '../../core/object-of.ts';
import { searchFor } from '../../core/text.ts';
import type { NodeService, VoteService } from '../../node/service.ts';
import { certificateDocument, type CertificateDocument, type DecidedItem, evidenceDocument } from '../../verify/document.ts';
import type { OpenedVote, VoteState, VoteView } from '../../voting/vote-views.ts';
import { route, type Route, type RouteContext } from '../route.ts';
import { fitting } from '../views.ts';
import { byVoter } from '../votes/by-voter.ts';
import { refuseMisled } from '../votes/misleading-votes.ts';

/** How long to wait for other nodes to report a vote that this node doesn't know. */
const seekMs = 500;
/** Votes that one page of a search examines, because each certificate is decoded. The next page goes on from there. */
const maxSearched = 1000;

export const voteRoutes = (node: NodeService): Route[] => [
  ...sharedRoutes(node).map((each) => membersByAdmin(byVoter(node, each, () => node.votes !== undefined))),
  ballotRoute(node),
];

/**
 * Only administrators open votes on the members. An open eviction holds up renewals, and a change that policies approve
 * bars all others. A node checks this before it forwards the request, because the voter may ask for no tokens.
 */
const membersByAdmin = (given: Route): Route => ({
  ...given,
  handle(parts, rest) {
    if ([parts.body].flat().some(isOnMembers)) rest.check({}, 'admin');
    return given.handle(parts, rest);
  },
});

const isOnMembers = (vote: unknown): boolean => isObject(vote) && typeof vote['kind'] === 'string' && isMembershipKind(vote['kind']);

/** Any voter can answer these. */
const sharedRoutes = (node: NodeService): Route[] => [
  route({
    method: 'POST',
    path: '/v1/votes',
    cell: 'openVotes',
    needs: 'submit',
    summary:
      'Open a vote, or up to 1000 at once; wait: milliseconds to wait for the certificate. Votes on the members need the scope admin',
    isWait: true,
    query: noQuery,
    body: votesBody,
    answers: { 200: openedVotesAnswer, 201: voteAnswer },
    handle: async ({ body, idempotencyKey, by, signal, turn }) => {
      votesOf(node);
      if (Array.isArray(body)) return { body: await openMany(node, body, { signal, turn, idempotencyKey, by }) };
      const { id } = await open(node, body, { idempotencyKey, by });
      if (body.wait !== undefined) {
        await node.waitForVote(id, body.wait, signal);
        // Thousands may wait for one bundle, and each answer has its whole certificate.
        await turn();
      }
      return { status: 201, headers: { location: `/v1/votes/${id}` }, body: viewOf(votesOf(node), id) };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/votes',
    cell: 'first',
    needs: 'read',
    summary: 'Votes known to this node, open ones first, newest first',
    query: votesQuery,
    answers: { 200: votesAnswer },
    handle: async ({ query: { consistency, search, limit, cursor }, read }) => {
      await read(consistency);
      const most = search === undefined ? limit : maxSearched;
      const examined = votesOf(node).list(most, cursor);
      const isFound = searchFor(search);
      const found = examined.filter(({ subject, kind, id }) => isFound(subject, kind) || id.startsWith(search ?? ''));
      const page = fitting(found.slice(0, limit), ({ payload }) => payload?.length ?? 0);
      const items = page.map(({ certificate: _certificate, ...view }) => shown(view));
      const last = page.length < found.length ? page.at(-1) : examined[most - 1];
      return { body: { items, cursor: last?.id } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/votes/evidence',
    cell: 'own',
    needs: 'read',
    summary: 'Evidence of Byzantine behaviour that this node saw',
    query: viewQuery,
    answers: { 200: evidenceAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      const votes = votesOf(node);
      return { body: { items: votes.evidence().map((each) => evidenceDocument(each, votes.configurationOf(each.epoch))) } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/votes/:id',
    cell: 'findVote',
    needs: 'read',
    summary: 'A vote, with its certificate if it has one; with wait, blocks until then',
    params: voteParams,
    query: voteQuery,
    answers: { 200: voteAnswer },
    handle: async ({ params: { id }, query: { consistency, wait }, read, signal, turn }) => {
      await read(consistency);
      const votes = votesOf(node);
      const isSought = votes.view(id) === undefined;
      if (isSought) await node.waitForVote(id, seekMs, signal);
      if (votes.view(id) !== undefined && wait !== undefined) await node.waitForVote(id, wait, signal);
      if (isSought || wait !== undefined) await turn();
      return { body: viewOf(votesOf(node), id) };
    },
  }),
];

const ballotRoute = (node: NodeService): Route =>
  route({
    method: 'POST',
    path: '/v1/votes/:id/ballots',
    cell: 'own',
    needs: 'operator',
    summary: "Cast this node's one ballot, for its operator. Requires the node's operator.token as bearer token",
    params: voteParams,
    query: noQuery,
    body: ballotBody,
    answers: { 200: voteAnswer },
    handle: async ({ params: { id }, body: { choice }, read, signal }) => {
      // The log may bring the vote to this node a moment after its opener has the id.
      if (votesOf(node).view(id) === undefined) await node.waitForVote(id, seekMs, signal);
      await refuseMisled(node, votesOf(node).view(id), choice, read);
      const votes = votesOf(node);
      await node.castBallot(id, choice, { signal });
      return { body: viewOf(votes, id) };
    },
  });

function votesOf({ votes }: NodeService): VoteService {
  if (votes === undefined)
    throw new QuorateError(failure('byzantine_unavailable', 'this node is not a member of the current voting epoch; use another node'));
  return votes;
}

interface Opener {
  readonly idempotencyKey: string | undefined;
  /** Id of the client's token, if it has one. */
  readonly by: string | undefined;
}

/** Resolves once the vote is durable. */
function open(node: NodeService, body: VoteBody, { idempotencyKey, by }: Opener): Promise<OpenedVote> {
  const { wait: _wait, payload, bundle: mayBundle, ...request } = body;
  const { minSupport } = request;
  return node.openVote({ ...request, minSupport, payload: bytesOf(payload), mayBundle, by }, { idempotencyKey });
}

/**
 * Opens several votes. Returns the result or error of each, in order, and each certificate once: votes of a bundle
 * share one.
 */
async function openMany(
  node: NodeService,
  bodies: readonly VoteBody[],
  { signal, turn, idempotencyKey: key, by }: Opener & Pick<RouteContext, 'signal' | 'turn'>,
) {
  const opened = await Promise.all(
    bodies.map((body, i) => open(node, body, { idempotencyKey: key && `${key}/${i}`, by }).catch(refusalOf)),
  );
  const waits = new Map<string, number>();
  for (const [i, each] of opened.entries())
    if ('id' in each) waits.set(each.proposal, Math.max(waits.get(each.proposal) ?? 0, bodies[i]?.wait ?? 0));
  await Promise.all([...waits].filter(([, wait]) => wait > 0).map(([id, wait]) => node.waitForVote(id, wait, signal)));
  await turn();
  const votes = votesOf(node);
  const found = new Map<string, { readonly proposal: string; readonly document: CertificateDocument | undefined }>();
  for (const asked of waits.keys()) {
    const view = votes.view(asked);
    // If its epoch has ended meanwhile, the vote has a new id.
    if (view !== undefined) found.set(asked, { proposal: view.proposal, document: documentOf(votes, view) });
  }
  const items = opened.map((each) => {
    if (!('id' in each)) return each;
    const { proposal = each.proposal, document } = found.get(each.proposal) ?? {};
    return { id: each.id.replace(each.proposal, proposal), proposal, item: each.item, ...resultOf(document?.items[each.item]) };
  });
  return { items, certificates: [...found.values()].flatMap(({ document }) => document ?? []) };
}

/** Each caller of a bundle's items gets the same document. */
const documents = new WeakMap<object, CertificateDocument>();

function documentOf(votes: VoteService, { certificate }: VoteView): CertificateDocument | undefined {
  if (certificate === undefined) return undefined;
  return documents.getOrInsertComputed(certificate, () =>
    certificateDocument(certificate, votes.configurationOf(certificate.attestation.epoch)),
  );
}

function resultOf(item: DecidedItem | undefined): { readonly state: VoteState; readonly outcome?: string } {
  if (item === undefined) return { state: 'open' };
  return item.result === 'decided' ? { state: 'decided', outcome: item.option } : { state: 'no_consensus', outcome: item.reason };
}

function refusalOf(error: unknown): { readonly code: string; readonly detail: string } {
  if (!(error instanceof QuorateError)) throw error;
  const { code, detail } = error.failure;
  return { code, detail };
}

function known(votes: VoteService, id: string): VoteView {
  const view = votes.view(id);
  if (view === undefined && votes.isVoid(id))
    throw new QuorateError(
      failure(
        'wrong_state',
        `membership changed before vote ${id} was decided, and the vote cannot continue among the new members; open a new one`,
      ),
    );
  if (view === undefined) throw new QuorateError(failure('not_found', `there is no vote ${id}`));
  return view;
}

function viewOf(votes: VoteService, id: string): ViewOf<typeof voteAnswer> {
  const view = known(votes, id);
  const { certificate: _certificate, ...rest } = view;
  const document = documentOf(votes, view);
  return {
    ...shown(rest),
    ...(id.startsWith(view.proposal) ? {} : { renews: id }),
    ...(document === undefined ? {} : { certificate: document }),
  };
}

const shown = ({ payload, ...view }: Omit<VoteView, 'certificate'>) => ({
  ...view,
  // Keep a byte order mark: it is part of the payload that is voted on.
  ...(payload === undefined || payload.length === 0 ? {} : { payload: new TextDecoder('utf-8', { ignoreBOM: true }).decode(payload) }),
});

/** A string is encoded as it is, so that a file can be voted on unchanged; any other value is encoded as JSON. */
const bytesOf = (payload: unknown): Uint8Array =>
  payload === undefined ? new Uint8Array(0) : new TextEncoder().encode(typeof payload === 'string' ? payload : JSON.stringify(payload));
