import { indexAnswer } from '../../contract/answers/general.ts';
import { sealKeysAnswer, secretAnswer, secretsAnswer, writtenSecretAnswer } from '../../contract/answers/secrets.ts';
import { idParams } from '../../contract/requests/agents.ts';
import { noQuery, readQuery } from '../../contract/requests/general.ts';
import { secretBody } from '../../contract/requests/secrets.ts';
import type { Listed, ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import { isPlain, type PlainSecret, type SealedSecret, type Secret } from '../../state/secrets.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';

/** Values that the members release only after a vote. Clients encrypt them, and no node can read them. */
export const secretRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/secrets',
    cell: 'onlyFirst',
    needs: 'read',
    summary: 'Names of the secrets, and which of them have a problem',
    query: readQuery,
    answers: { 200: secretsAnswer },
    handle: async ({ query: { consistency }, read, refusal }) => {
      await read(consistency);
      const permitted = [...node.state().secrets.all()].filter(({ name }) => refusal(() => ({ keys: [name] })) === undefined);
      return { body: { items: permitted.map((secret) => viewOf(secret, node)) } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/seal-keys',
    cell: 'onlyFirst',
    needs: 'read',
    summary: 'Public keys of the nodes for shares of secrets, signed by the nodes',
    query: readQuery,
    answers: { 200: sealKeysAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      const { secrets, version } = node.state();
      return { body: { items: [...secrets.keys()].map(({ sinceTs: _sinceTs, ...record }) => record), stateVersion: version } };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/secrets/:id',
    cell: 'onlyFirst',
    needs: 'keys',
    summary: 'Store a secret that the client has sealed (docs/guide/votes.md); after: the version that it replaces, or 0',
    params: idParams,
    query: noQuery,
    body: secretBody,
    answers: { 200: writtenSecretAnswer },
    handle: async ({ params: { id: name }, body, idempotencyKey, submit }) => {
      const { index, value } = resultOf(await submit({ op: 'SealSecret', name, ...body }, idempotencyKey));
      const version = value.kind === 'key' ? value.version : index;
      return { headers: indexHeader(version), body: { name, version } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/secrets/:id',
    cell: 'onlyFirst',
    needs: 'keys',
    summary: 'A sealed secret, with the shares that nodes handed to approved recipients',
    params: idParams,
    query: readQuery,
    answers: { 200: secretAnswer },
    handle: async ({ params: { id: name }, query: { consistency }, read, check }) => {
      check({ keys: [name] });
      await read(consistency);
      const secret = node.state().secrets.get(name);
      if (secret === undefined) throw new QuorateError(failure('not_found', `there is no secret ${name}`));
      return { body: isPlain(secret) ? unlocked(secret) : sealedView(secret) };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/secrets/:id',
    cell: 'onlyFirst',
    needs: 'keys',
    summary: 'Delete a secret',
    params: idParams,
    query: noQuery,
    answers: { 200: indexAnswer },
    handle: async ({ params: { id: name }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'DeleteSecret', name }, idempotencyKey));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
];

const sealedView = ({ name, version, after, value, openings }: SealedSecret): ViewOf<typeof secretAnswer> => ({
  name,
  version,
  after,
  value,
  openings,
});

/** @throws QuorateError with the vote that unlocks it, while it is locked. */
function unlocked({ name, value, version, unlockedUntilTs }: PlainSecret): ViewOf<typeof secretAnswer> {
  // Also by this node's clock, because a leader can hold back the log's time.
  if (unlockedUntilTs !== undefined && Date.now() < unlockedUntilTs)
    return { name, value, version, unlockedUntil: new Date(unlockedUntilTs).toISOString() };
  throw new QuorateError(
    failure('locked', `the secret ${name} is locked`, {
      kind: 'secret-unlock',
      subject: `secret:${name}`,
      payload: JSON.stringify({ version, forMs: 60_000 }),
      version,
    }),
  );
}

function viewOf(secret: Secret, node: NodeService): Listed<typeof secretsAnswer> {
  const { name, version } = secret;
  const voters = new Set(node.status().members.flatMap(({ nodeId, voter }) => (voter ? nodeId : [])));
  return { name, version, sealed: !isPlain(secret), problem: node.state().secrets.problemOf(secret, voters) ?? null };
}
