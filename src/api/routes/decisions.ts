import { badGuardsAnswer, decisionsAnswer, epochAnswer } from '../../contract/answers/decisions.ts';
import { indexAnswer } from '../../contract/answers/general.ts';
import { decisionBody, decisionsQuery } from '../../contract/requests/decisions.ts';
import { noQuery, readQuery, viewQuery } from '../../contract/requests/general.ts';
import type { ViewOf } from '../../contract/view.ts';
import type { NodeService } from '../../node/service.ts';
import { indexHeader, route, type Route } from '../route.ts';
import { checkedCertificate } from '../votes/checked-certificate.ts';

/** Decisions that the members made by vote and the log executes. */
export const decisionRoutes = (node: NodeService): Route[] => [
  route({
    method: 'POST',
    path: '/v1/decisions',
    cell: 'findSigners',
    needs: 'approve',
    summary: 'Execute a decision, once, with its certificate as proof; payload: the text that was voted on',
    query: noQuery,
    body: decisionBody,
    answers: { 201: indexAnswer },
    handle: async ({ body: { certificate, subject, payload }, by, signal }) => {
      const check = (): Promise<unknown> => checkedCertificate(node, certificate, signal);
      const index = await node.enact(Buffer.from(certificate.certificate, 'base64'), { subject, payload, check }, { by, signal });
      return { status: 201, headers: indexHeader(index), body: { index } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/decisions',
    cell: 'first',
    needs: 'read',
    summary: 'Executed decisions, newest first',
    query: decisionsQuery,
    answers: { 200: decisionsAnswer },
    handle: async ({ query: { consistency, kind, subject, limit, cursor }, read }) => {
      await read(consistency);
      const found = [...node.state().decisions.all()]
        .filter(
          (one) =>
            (kind === undefined || one.kind === kind) &&
            (subject === undefined || one.subject === subject) &&
            (cursor === undefined || one.index < cursor),
        )
        .toReversed();
      const items = found.slice(0, limit);
      return { body: { items, ...(items.length === found.length ? {} : { cursor: String(items.at(-1)?.index) }) } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/decisions/bad-guards',
    cell: 'own',
    needs: 'read',
    summary: 'Changes that leaders asked this node to acknowledge without the required certificate',
    query: viewQuery,
    answers: { 200: badGuardsAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      return { body: { items: node.badGuards } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/epoch',
    cell: 'first',
    needs: 'read',
    summary: 'The voting members, with proof: each epoch is certified by the previous one',
    query: readQuery,
    answers: { 200: epochAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      return { body: epochView(node) };
    },
  }),
];

function epochView(node: NodeService): ViewOf<typeof epochAnswer> {
  const { current, isGuarded } = node.guard;
  return {
    format: 'quorate-epochs/1',
    cluster: current.cluster,
    epoch: current.epoch,
    members: current.members.map(({ nodeId }) => nodeId),
    guarded: isGuarded,
    links: node
      .state()
      .epochs.all()
      .map(({ configuration, certificate }) => ({ configuration, certificate: certificate ?? null })),
  };
}
