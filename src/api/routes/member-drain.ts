import { memberDrainedAnswer } from '../../contract/answers/members.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { memberDrainBody, memberParams } from '../../contract/requests/members.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import type { NodeDrain } from '../port/node-drain.ts';
import { checkQuorumWithout, takePermit } from '../port/restart-permit.ts';
import { route, type Route } from '../route.ts';

/** @param onDrained called when this node should stop. */
export const memberDrainRoute = (node: NodeService, drain: NodeDrain, onDrained: () => void): Route =>
  route({
    method: 'POST',
    path: '/v1/members/:nodeId/drain',
    cell: 'own',
    needs: 'operator',
    summary:
      "Send this node's clients to other nodes, and stop it; it remains a member. Requires the node's operator.token as bearer token",
    params: memberParams,
    query: noQuery,
    body: memberDrainBody,
    answers: { 200: memberDrainedAnswer },
    handle: async ({ params, body: { withinMs, force, permit } }) => {
      const { members, nodeId, name } = node.status();
      if (params.nodeId !== nodeId && params.nodeId !== name) {
        const other = members.find((member) => member.nodeId === params.nodeId || member.name === params.nodeId);
        if (other === undefined) throw new QuorateError(failure('not_found', `there is no member ${params.nodeId}`));
        const detail = `this is ${name}, and a node drains only itself; ask ${other.name} at ${other.http}, with the token of its operator`;
        throw new QuorateError(failure('wrong_state', detail));
      }
      if (!drain.hasBegun && (permit || !force)) await (permit ? takePermit : checkQuorumWithout)(node);
      // The drain goes on if the client stops waiting.
      const clientsGone = await drain.run(withinMs);
      onDrained();
      return { body: { name, clientsGone } };
    },
  });
