import { randomBytes, X509Certificate } from 'node:crypto';
import type * as z from 'zod';
import { admissionAnswer, invitationAnswer } from '../../contract/answers/machines.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { acceptanceBody, invitationBody, type MachineKind } from '../../contract/requests/machines.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { hashOf } from '../../node/client-token.ts';
import { createJoinToken } from '../../node/members/join-token.ts';
import type { NodeService } from '../../node/service.ts';
import { type Scope, scopes } from '../../state/tokens.ts';
import { type Authority, keyFingerprintOf } from '../port/authority.ts';
import type { Tls } from '../port/client-port.ts';
import { whyClosed } from '../port/closed-port.ts';
import { resultOf, route, type Route } from '../route.ts';
import { machineTokenOf } from './machines.ts';

type Acceptance = z.infer<typeof acceptanceBody>;

const scopesOf: Readonly<Record<MachineKind, readonly Scope[]>> = {
  node: ['read', 'submit', 'work'],
  worker: ['read', 'work'],
  viewer: ['read'],
};

/**
 * The log keeps an invitation among the join tokens. The hash covers its kind and its chosen scopes, so that no viewer
 * joins as a node or as an administrator.
 */
function invitationHash(kind: MachineKind, secret: string, chosen: readonly Scope[] = []): string {
  return hashOf(['quorate/invitation/v1', kind, secret, ...scopes.filter((scope) => chosen.includes(scope))].join(' ')).toString('hex');
}

/** All sets of scopes, beginning with the empty one. */
const choices = scopes.reduce<readonly (readonly Scope[])[]>((sets, scope) => [...sets, ...sets.map((set) => [...set, scope])], [[]]);

interface Grant {
  readonly invitation: string;
  readonly scopes: readonly Scope[];
}

/** Finds the unused invitation with this secret. Only its hash tells its scopes, so the joiner can't choose them. */
function grantOf(node: NodeService, { kind, secret }: Acceptance): Grant | undefined {
  const chosen = choices.find((each) => node.state().members.hasToken(invitationHash(kind, secret, each)));
  return chosen && { invitation: invitationHash(kind, secret, chosen), scopes: chosen.length === 0 ? scopesOf[kind] : chosen };
}

/** Invitations, with which machines join a cluster of `quorate up`. */
export const invitationRoutes = (node: NodeService, tls: () => Tls | undefined): Route[] => [
  route({
    method: 'POST',
    path: '/v1/invitations',
    cell: 'own',
    needs: 'admin',
    summary: 'Create the secret with which one machine may join',
    query: noQuery,
    body: invitationBody,
    answers: { 201: invitationAnswer },
    handle: async ({ body: { kind, ttlMs, scopes: chosen }, submit }) => {
      const fingerprint = keyFingerprintOf(new X509Certificate(authorityIn(tls()).cert));
      const secret = randomBytes(32).toString('base64url');
      const expires = new Date(Date.now() + ttlMs).toISOString();
      resultOf(await submit({ op: 'PutJoinToken', hash: invitationHash(kind, secret, chosen), ttlMs }));
      return { status: 201, body: { kind, secret, fingerprint, expires } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/invitations/accept',
    cell: 'own',
    needs: 'nothing',
    summary: "Use up an invitation, and get a machine's token; a repeat with the same tokenSecret gets the same answer",
    query: noQuery,
    body: acceptanceBody,
    answers: { 200: admissionAnswer },
    handle: async ({ body, submit, signal }) => {
      const { kind, secret, tokenSecret } = body;
      const { cert, key } = authorityIn(tls());
      await node.readPoint('linearizable', { signal });
      // Both tokens follow from the request. So a repeat proves the same invitation, and can't ask for another kind.
      const seedFor = (purpose: string): Buffer => hashOf(`${purpose} ${invitationHash(kind, secret)} ${tokenSecret}`);
      const { name, id, token, hash } = machineTokenOf(node, body.name, seedFor('client').toString('base64url'));
      const voters = node.status().members.flatMap((member) => (member.voter ? member.nodeId : []));
      const join = kind === 'node' ? createJoinToken(node.genesis(), voters, node.cells?.records, seedFor('join')) : undefined;
      if (node.state().tokens.get(id) === undefined) {
        const grant = await checkNewcomer(node, body);
        resultOf(await submit({ op: 'AdmitMachine', machine: name, token: id, hash, ...grant, joinHash: join?.hash }));
      }
      const genesis = JSON.stringify(node.genesis());
      return { body: { name, token, genesis, node: join && { joinToken: join.token, authority: cert + key } } };
    },
  }),
];

function authorityIn(tls: Tls | undefined): Authority {
  if (tls?.authority !== undefined) return tls.authority;
  const next = 'take over a cluster of `dev up` with `quorate up --from-dev`, or add a node with `quorate member token`';
  throw new QuorateError(failure('wrong_state', `only a cluster of \`quorate up\` has invitations; ${next}`));
}

/** Comes before the log, which a stranger must not fill, and leaves the invitation unused. @throws QuorateError */
async function checkNewcomer(node: NodeService, acceptance: Acceptance): Promise<Grant> {
  const { name, kind, expires, listens } = acceptance;
  if (Date.parse(expires) <= Date.now()) throw new QuorateError(failure('token_refused', `the invitation expired at ${expires}`));
  const grant = grantOf(node, acceptance);
  if (grant === undefined)
    throw new QuorateError(failure('token_refused', 'the invitation was already used or withdrawn; each works only once'));
  if (node.state().tokens.ofMachine(name).length > 0 || node.status().members.some((member) => member.name === name))
    throw new QuorateError(failure('id_conflict', `there is a machine ${name} already`));
  if (kind !== 'node' || listens === undefined) return grant;
  for (const port of listens.ports) {
    const why = await whyClosed(listens.host, port);
    if (why !== undefined)
      throw new QuorateError(
        failure('wrong_state', `${node.status().name} can't connect to port ${port} of this machine at ${listens.host}: ${why}`),
      );
  }
  return grant;
}
