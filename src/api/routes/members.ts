import { indexAnswer } from '../../contract/answers/general.ts';
import { joinedAnswer, leftAnswer, membersAnswer, rosterAnswer, tokenAnswer, transferAnswer } from '../../contract/answers/members.ts';
import { upgradeAnswer } from '../../contract/answers/upgrade.ts';
import type { CertificateFile } from '../../contract/requests/decisions.ts';
import { noQuery, viewQuery } from '../../contract/requests/general.ts';
import {
  exchangeBody,
  joinBody,
  leaveBody,
  memberBody,
  memberParams,
  removalBody,
  rosterQuery,
  tokenBody,
  transferBody,
} from '../../contract/requests/members.ts';
import { upgradeBody } from '../../contract/requests/upgrade.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { type NodeId, nodeId } from '../../core/ids.ts';
import { type CurrentMember, hasNoOtherVoter } from '../../node/members/genesis.ts';
import { createJoinToken, isProvedJoin, markOfCells, tokenHash } from '../../node/members/join-token.ts';
import type { Interruption, NodeService } from '../../node/service.ts';
import { hasAutoRole } from '../../placement/auto-roles.ts';
import type { MemberChange } from '../../raft/configuration-change.ts';
import { exchangeOf } from '../../replica/leader/changes.ts';
import type { MemberRecord } from '../../state/members.ts';
import { indexHeader, type Ok, resultOf, route, type Route, type Submit } from '../route.ts';
import { checkedCertificate } from '../votes/checked-certificate.ts';

/**
 * @param onLeft called when this node has left the cluster and should stop.
 */
export const memberRoutes = (node: NodeService, onLeft: () => void): Route[] => [
  route({
    method: 'GET',
    path: '/v1/members',
    cell: 'own',
    needs: 'read',
    summary: 'The members of the cluster',
    query: viewQuery,
    answers: { 200: membersAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      return { body: { items: node.status().members } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/members/roster',
    cell: 'own',
    needs: 'nothing',
    summary:
      'The members, signed by this node together with the nonce; for nodes that have missed a change, and clients that learn the voters',
    query: rosterQuery,
    answers: { 200: rosterAnswer },
    handle: ({ query: { nonce } }) => ({ body: { ...node.roster(nonce), clusterId: node.genesis().clusterId } }),
  }),
  route({
    method: 'POST',
    path: '/v1/members',
    cell: 'own',
    needs: 'admin',
    summary:
      'Add a node with its addresses, or change the role of a member; replaces: the member to replace; certificate: approves a change of voters, where one is required',
    query: noQuery,
    body: memberBody,
    answers: { 200: membersAnswer },
    handle: async ({ body: { nodeId: text, role, replaces, certificate, ...where }, by, submit, signal }) => {
      const id = nodeId(text);
      const { name, http, peer, labels } = where;
      if (replaces !== undefined && (role !== 'voter' || name !== undefined))
        throw new QuorateError(failure('invalid_argument', 'body: only a member that becomes a voter replaces another; add it first'));
      if (name !== undefined && http !== undefined && peer !== undefined) {
        const known = node.status().members.find((member) => member.nodeId === id);
        // A member that moves keeps its labels and its role, unless others are given. The default role is `voter`.
        const keepsRole = known !== undefined && role === 'voter';
        const record = keepsRole ? { promote: node.state().members.get(id)?.promote === true, spare: known.spare } : recordOf(role);
        await putMember(node, submit, { nodeId: id, name, http, peer, labels: labels ?? known?.labels, ...record });
        if (known === undefined) await change(node, { by, signal }, { type: 'add-learner', node: id });
        return current(node, signal);
      }
      if (name !== undefined || http !== undefined || peer !== undefined)
        throw new QuorateError(failure('invalid_argument', 'body: a new node needs name, http and peer'));
      // With a certificate, the voters have approved just this change.
      if (replaces !== undefined && certificate === undefined) await checkReplacement(node, signal, replaces, id);
      idOf(node, id);
      const leaving: MemberChange[] = replaces === undefined ? [] : [{ type: 'remove', node: idOf(node, replaces) }];
      if (role === 'voter') {
        if (replaces === undefined) await endAutoRole(node, submit, id);
        await change(node, { by, signal, certificate }, { type: 'add-voter', node: id }, ...leaving);
      } else {
        await putRole(node, submit, id, role);
        await change(node, { by, signal, certificate }, { type: 'add-learner', node: id });
      }
      return current(node, signal);
    },
  }),
  exchangeRoute(node),
  route({
    method: 'POST',
    path: '/v1/members/tokens',
    cell: 'own',
    needs: 'admin',
    summary: 'Create a token with which one node may join',
    query: noQuery,
    body: tokenBody,
    answers: { 201: tokenAnswer },
    handle: async ({ body: { ttlMs }, submit }) => {
      const voters = node.status().members.flatMap((member) => (member.voter ? member.nodeId : []));
      const { token, hash } = createJoinToken(node.genesis(), voters, node.cells?.records);
      resultOf(await submit({ op: 'PutJoinToken', hash, ttlMs }));
      return { status: 201, body: { token, ttlMs } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/members/tokens/revoke',
    cell: 'own',
    needs: 'admin',
    summary: 'Revoke all unused join tokens',
    query: noQuery,
    answers: { 200: indexAnswer },
    handle: async ({ idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'RevokeJoinTokens' }, idempotencyKey));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/members/join',
    cell: 'own',
    needs: 'nothing',
    summary:
      'Join with a token, whose key signs the request like that of the node: it becomes a learner and, unless it has another role, a voter once it is up to date',
    query: noQuery,
    body: joinBody,
    answers: { 200: joinedAnswer },
    handle: async ({ body: { nodeId: text, role, tokenKey, tokenSignature, signature, cells, ...where }, submit, signal }) => {
      const newcomer = { ...where, nodeId: nodeId(text) };
      if (!isProvedJoin(node.genesis(), { ...newcomer, role }, { tokenKey, tokenSignature, signature }))
        throw new QuorateError(failure('token_refused', 'the request is not signed by a token of this cluster and by the node itself'));
      if (cells !== undefined && cells !== markOfCells(node.genesis(), node.cells?.records))
        throw new QuorateError(failure('token_refused', 'the voters of another cell have changed since the token was made; use a new one'));
      const labels = { ...where.labels, ...(role === 'auto' && { voting: role }) };
      // Older releases don't know labels, and a lost node must be replaced also while an upgrade isn't finished.
      const member = { ...newcomer, labels: Object.keys(labels).length === 0 ? undefined : labels, ...recordOf(role) };
      checkName(node, member);
      checkUnmoved(node, member);
      const hash = tokenHash(tokenKey);
      const isUnused = (): boolean => node.state().members.hasToken(hash);
      // Anybody can make up a token, and must not fill the log. A real one may be newer than this node's state.
      if (!isUnused()) await node.readPoint('linearizable', { signal });
      if (!isUnused() && node.state().members.get(member.nodeId)?.name !== member.name)
        throw new QuorateError(failure('token_refused', 'the token is unknown, used or expired'));
      // The repeat of a member changes nothing. Otherwise one that is in flight would undo its removal.
      if (isUnused() || !isMember(node, member.nodeId)) {
        resultOf(await submit({ op: 'JoinMember', tokenHash: hash, member }));
        if (!isMember(node, member.nodeId)) await change(node, { signal }, { type: 'add-learner', node: member.nodeId });
      }
      await node.readPoint('linearizable', { signal });
      return { body: { genesis: { ...node.genesis() }, cells: node.cells?.records, ...node.roster(tokenKey) } };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/members/:nodeId',
    cell: 'own',
    needs: 'admin',
    summary: 'Remove a member, by its id or name; force: also if a voter has yet to copy its history',
    params: memberParams,
    query: noQuery,
    body: removalBody,
    answers: { 200: membersAnswer },
    handle: async ({ params, body, by, signal }) => {
      const id = idOf(node, params.nodeId);
      if (body?.force !== true) await node.history.checkLeaving(id);
      await remove(node, { by, signal, certificate: body?.certificate }, id);
      // A node that removed itself can't read from the cluster any more.
      if (id === node.status().nodeId) return { body: { items: node.status().members.filter((member) => member.nodeId !== id) } };
      return current(node, signal);
    },
  }),
  route({
    method: 'POST',
    path: '/v1/members/leave',
    cell: 'own',
    needs: 'operator',
    summary:
      "Remove this node from the cluster and stop it. Requires the node's operator.token as bearer token; force: stop it even if it can't be removed",
    query: noQuery,
    body: leaveBody,
    answers: { 200: leftAnswer },
    handle: async ({ body: { certificate, force } }) => {
      const { name, nodeId: id } = node.status();
      if (!force) await node.history.checkLeaving(id);
      // The leader removes this node even if the client stops waiting, and then the node must still stop.
      const { signal } = new AbortController();
      const removed = await remove(node, { signal, certificate }, id).then(
        () => true,
        (error: unknown) => {
          if (!force) throw error;
          return false;
        },
      );
      onLeft();
      return { body: { name, removed } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/leader/transfer',
    cell: 'own',
    needs: 'admin',
    summary: 'Transfer leadership to a voter, by its id or name; by default to the most up-to-date one',
    query: noQuery,
    body: transferBody,
    answers: { 200: transferAnswer },
    handle: async ({ body, by, check, signal }) => {
      await confirmToken(node, { by, signal }, check);
      const to = body?.to === undefined ? undefined : idOf(node, body.to);
      return { body: { leader: await withNames(node, node.transferLeadership(to, { signal })) } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/upgrade',
    cell: 'own',
    needs: 'read',
    summary: 'The state version that the cluster uses, and the newest that each member supports',
    query: noQuery,
    answers: { 200: upgradeAnswer },
    handle: async ({ signal }) => ({ body: await node.upgrade(undefined, { signal }) }),
  }),
  route({
    method: 'POST',
    path: '/v1/upgrade',
    cell: 'own',
    needs: 'admin',
    summary: 'Finish an upgrade: the cluster switches to the newest state version that all members support; without: names of dead members',
    query: noQuery,
    body: upgradeBody,
    answers: { 200: upgradeAnswer },
    handle: async ({ body, by, check, signal }) => {
      await confirmToken(node, { by, signal }, check);
      const without = (body?.without ?? []).map((name) => idOf(node, name));
      return { body: await withNames(node, node.upgrade({ without }, { signal })) };
    },
  }),
];

const exchangeRoute = (node: NodeService): Route =>
  route({
    method: 'POST',
    path: '/v1/members/exchange',
    cell: 'own',
    needs: 'admin',
    summary:
      'Exchange the voter `old` for the spare or learner `new` in one joint change, by their ids or names; role: what `old` becomes; certificate: approves the change, where one is required',
    query: noQuery,
    body: exchangeBody,
    answers: { 200: membersAnswer },
    handle: async ({ body, by, submit, signal }) => {
      await node.readPoint('linearizable', { signal });
      const old = idOf(node, body.old);
      const next = idOf(node, body.new);
      if (old === next) throw new QuorateError(failure('invalid_argument', `body new: ${body.new} can't be exchanged for itself`));
      const isVoter = (id: NodeId): boolean => memberOf(node, id).voter;
      // If both have the same role, the leader says what is wrong.
      if (isVoter(old) !== isVoter(next)) await putRole(node, submit, old, body.role);
      await change(node, { by, signal, certificate: body.certificate }, ...exchangeOf(old, next).changes);
      return current(node, signal);
    },
  });

/** Stores what a member is for once it doesn't vote. This comes before its demotion, or it could be promoted again. */
async function putRole(node: NodeService, submit: Submit, id: NodeId, role: 'spare' | 'learner'): Promise<void> {
  await endAutoRole(node, submit, id);
  const { voter: _, ...member } = memberOf(node, id);
  const founder = node.genesis().members.find((each) => each.nodeId === id);
  const known = node.state().members.get(id) ?? { ...member, promote: false, spare: founder?.voter === false };
  if (known.promote || (known.spare === true) !== (role === 'spare')) await putMember(node, submit, { ...known, ...recordOf(role) });
}

/** Comes before a person's promotion or demotion, which the leader would otherwise undo. */
async function endAutoRole(node: NodeService, submit: Submit, id: NodeId): Promise<void> {
  const { voter: _, ...member } = memberOf(node, id);
  if (hasAutoRole(member)) await putMember(node, submit, { ...member, promote: false, labels: { ...member.labels, voting: 'manual' } });
}

/** The role as a member's record stores it. `spare` is omitted unless true, because older releases don't know it. */
const recordOf = (role: 'voter' | 'spare' | 'learner' | 'auto'): Pick<MemberRecord, 'promote' | 'spare'> => ({
  promote: role === 'voter',
  spare: role === 'spare' ? true : undefined,
});

const isMember = (node: NodeService, id: NodeId): boolean => node.status().members.some((member) => member.nodeId === id);

async function putMember(node: NodeService, submit: Submit, member: MemberRecord): Promise<void> {
  checkName(node, member);
  resultOf(await submit({ op: 'PutMember', member }));
}

/** Rejects the name of another member, also its name in the genesis. The replicated table lacks those. */
function checkName(node: NodeService, member: MemberRecord): void {
  const founders = node.genesis().members.filter(({ nodeId: id }) => isMember(node, id));
  const other = [...node.status().members, ...founders].find(({ name, nodeId: id }) => name === member.name && id !== member.nodeId);
  if (other !== undefined)
    throw new QuorateError(failure('id_conflict', `the name ${member.name} is already used by node ${other.nodeId}`));
}

/** Rejects a member that joins again from elsewhere: a token adds a node, and moves none. */
function checkUnmoved(node: NodeService, { nodeId: id, http, peer }: MemberRecord): void {
  const known = node.status().members.find((member) => member.nodeId === id);
  if (known !== undefined && (known.http !== http || known.peer !== peer))
    throw new QuorateError(failure('wrong_state', `node ${id} is a member at ${known.peer}; move it with quorate member add`));
}

/** Rejects swapped or equal names: the first is removed in any case, and for good. */
async function checkReplacement(node: NodeService, signal: Interruption, old: string, next: NodeId): Promise<void> {
  await node.readPoint('linearizable', { signal });
  const leaving = memberOf(node, old);
  const coming = memberOf(node, next);
  if (leaving.voter && !coming.voter) return;
  const wrong = leaving.voter ? `${coming.name} is a voter already` : `${leaving.name} is not a voter`;
  throw new QuorateError(failure('wrong_state', `${wrong}; name a voter and a learner, or remove the member`));
}

/** The members after the change, whichever node answers. */
async function current(node: NodeService, signal: Interruption): Promise<Ok<typeof membersAnswer>> {
  await node.readPoint('linearizable', { signal });
  return { body: { items: node.status().members } };
}

interface Asker {
  /** The id of the client's token. */
  readonly by?: string | undefined;
  readonly signal: Interruption;
  readonly certificate?: CertificateFile | undefined;
}

/** For what the leader does without a command of the token: this node may have yet to learn of a revocation. */
async function confirmToken(node: NodeService, { by, signal }: Asker, check: () => void): Promise<void> {
  if (by === undefined) return;
  await node.readPoint('linearizable', { signal });
  check();
}

/** Asks the leader for a change. */
async function change(node: NodeService, { by, signal, certificate }: Asker, ...changes: MemberChange[]): Promise<void> {
  for (const each of changes) await node.audit({ op: 'AskChange', ...each }, { by, signal });
  const isNone = certificate === undefined || certificate.certificate === '';
  const context = isNone ? '' : await withNames(node, checkedCertificate(node, certificate, signal));
  await withNames(node, node.changeMembers({ transition: 'auto', changes, context }, { signal }));
}

/** The promotion of a learner with the role `auto`, if the only voter is leaving. */
function successionOf(node: NodeService, leaving: NodeId): MemberChange[] {
  const { members, partition } = node.status();
  if (!hasNoOtherVoter(members, leaving)) return [];
  const heir = members.find((member) => !member.voter && hasAutoRole(member) && partition.reachable.includes(member.name));
  return heir === undefined ? [] : [{ type: 'add-voter', node: heir.nodeId }];
}

const remove = (node: NodeService, asker: Asker, id: NodeId): Promise<void> =>
  change(node, asker, ...successionOf(node, id), { type: 'remove', node: id }).catch((error: unknown) => {
    // A node may learn of its own removal before the leader's answer arrives.
    if (id !== node.status().nodeId || !node.isRemoved) throw error;
  });

/**
 * Awaits a request to the leader. If it is rejected, replaces node ids in the error by names, which are easier to read.
 */
async function withNames<T>(node: NodeService, request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    const { code, detail, data } = error.failure;
    // This error contains the subject to vote on, which must not be changed.
    if (code === 'certificate_required') throw error;
    const named = node.status().members.reduce((text, { nodeId: id, name }) => text.replaceAll(id, name), detail);
    throw new QuorateError(failure(code, named, data), { cause: error });
  }
}

/** @throws QuorateError if no member has this name or id. */
function memberOf(node: NodeService, nameOrId: string): CurrentMember {
  const { members } = node.status();
  // Ids first, because a liar can give its own id to another member as a name.
  const found = members.find(({ nodeId: id }) => id === nameOrId) ?? members.find(({ name }) => name === nameOrId);
  if (found === undefined) throw new QuorateError(failure('not_found', `there is no member ${nameOrId}`));
  return found;
}

const idOf = (node: NodeService, nameOrId: string): NodeId => memberOf(node, nameOrId).nodeId;
