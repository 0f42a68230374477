import { auditAnswer } from '../../contract/answers/audit.ts';
import { auditQuery } from '../../contract/requests/audit.ts';
import { isRenewal } from '../../node/disk/audited-log.ts';
import type { NodeService } from '../../node/service.ts';
import { route, type Route } from '../route.ts';

export const auditRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/audit',
    cell: 'own',
    needs: 'admin',
    summary: "A part of the log, with what members have signed of its hash chain; `after` is the last part's last index",
    query: auditQuery,
    answers: { 200: auditAnswer },
    handle: ({ query }) => {
      const { after, entries, heads } = node.trail(query.after);
      const isErased = query.after < after.index && query.after < node.state().history.erasedIndex;
      return {
        body: {
          clusterId: node.status().clusterId,
          after: { index: after.index, chain: after.chain.toHex() },
          erased: isErased || undefined,
          entries: entries.map(({ data, chain, ...entry }) => ({ ...entry, data: data.toBase64(), chain: chain.toHex() })),
          heads: heads.map((head) => ({ ...head, chain: head.chain.toHex(), signature: head.signature.toBase64() })),
          renewals: entries.filter((entry) => isRenewal(entry, node.state())).map(({ index }) => index),
          sessions: entries.length === 0 ? [] : [...node.state().sessions].flatMap(({ id, by }) => (by === undefined ? [] : { id, by })),
        },
      };
    },
  }),
];
