import { atMost } from '../../client/at-most.ts';
import { logAnswer, type logOutlineAnswer, logOutlinesAnswer } from '../../contract/answers/log.ts';
import { logOutlinesQuery, logQuery } from '../../contract/requests/log.ts';
import type { ViewOf } from '../../contract/view.ts';
import { logPage } from '../../node/disk/log-page.ts';
import type { CurrentMember } from '../../node/members/genesis.ts';
import type { NodeService } from '../../node/service.ts';
import { tokenIdIn } from '../../state/tokens.ts';
import { bearerOf } from '../callers.ts';
import { route, type Route, type RouteContext } from '../route.ts';

type Outline = ViewOf<typeof logOutlineAnswer>;

const outlinesPath = '/v1/log/terms';
/** Time for another voter's answer, and more bytes than an honest one has. */
const answerMs = 1500;
const maxAnswerBytes = 64 * 1024;

export const logRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/log',
    cell: 'own',
    needs: 'admin',
    summary: "A part of this node's own Raft log, also entries that are not committed; needs no leader",
    query: logQuery,
    answers: { 200: logAnswer },
    handle: ({ query }) => ({ body: { ...outlineOf(node), ...logPage(node.log, node.state().history.erasedIndex, query) } }),
  }),
  route({
    method: 'GET',
    path: outlinesPath,
    cell: 'own',
    needs: 'read',
    summary: 'The terms in the log of this node, or of each voter that answers it; needs no leader',
    query: logOutlinesQuery,
    answers: { 200: logOutlinesAnswer },
    handle: async ({ query, header, fetch }) => {
      const { nodeId: self, members } = node.status();
      const others = query.of === 'self' ? [] : members.filter(({ nodeId, voter }) => voter && nodeId !== self);
      const answers = await Promise.all(others.map((voter) => askVoter(voter, { header, fetch }).catch(() => [])));
      return { body: { items: [outlineOf(node), ...answers.flat()] } };
    },
  }),
];

function outlineOf(node: NodeService): Outline {
  const { name, role, term } = node.status();
  const { committed, lastIndex, terms, replaced } = node.log;
  return { node: name, role, term, commitIndex: committed, lastIndex, terms, replaced };
}

/**
 * Asks at the client port, which often still answers when the link between two nodes is cut. The request has the
 * client's token and no other rights. An operator's token never leaves its node.
 */
async function askVoter({ name, http }: CurrentMember, { header, fetch }: Pick<RouteContext, 'header' | 'fetch'>): Promise<Outline[]> {
  const authorization = header('authorization') ?? '';
  const headers = tokenIdIn(bearerOf(authorization) ?? '') === undefined ? {} : { authorization };
  const answer = await fetch?.(`${http}${outlinesPath}`, { method: 'GET', headers, signal: AbortSignal.timeout(answerMs) });
  if (!answer?.body) return [];
  const pieces = await Array.fromAsync(atMost(answer.body, maxAnswerBytes, () => new Error('the answer is too long')));
  const { items } = logOutlinesAnswer.parse(JSON.parse(Buffer.concat(pieces).toString()));
  return items.slice(0, 1).filter((outline) => outline.node === name);
}
