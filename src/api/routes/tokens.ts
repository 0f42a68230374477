import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { indexAnswer } from '../../contract/answers/general.ts';
import { clientTokenAnswer, clientTokensAnswer } from '../../contract/answers/tokens.ts';
import { idParams } from '../../contract/requests/agents.ts';
import { noQuery, readQuery, viewQuery } from '../../contract/requests/general.ts';
import { clientTokenBody } from '../../contract/requests/tokens.ts';
import { createClientToken } from '../../node/client-token.ts';
import type { NodeService } from '../../node/service.ts';
import { scopes } from '../../state/tokens.ts';
import { type Access, bearerOf } from '../callers.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';

/** Tokens of clients. */
export const tokenRoutes = (node: NodeService): Route[] => [
  route({
    method: 'POST',
    path: '/v1/tokens',
    cell: 'createToken',
    needs: 'admin',
    summary: 'Create a token for clients. Only this response contains it: the cluster keeps its hash',
    query: noQuery,
    body: clientTokenBody,
    answers: { 201: clientTokenAnswer },
    handle: async ({ body: { id = randomBytes(5).toString('hex'), ...rights }, submit }) => {
      const { token, hash } = createClientToken(id);
      const command = { ...rights, op: 'CreateToken', token: id, hash } as const;
      const { index } = resultOf(await submit({ agents: undefined, swarm: undefined, keys: undefined, ttlMs: undefined, ...command }));
      return { status: 201, headers: indexHeader(index), body: { id, token, ...rights } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/tokens',
    cell: 'own',
    needs: 'admin',
    summary: 'The tokens of clients, without the tokens themselves',
    query: readQuery,
    answers: { 200: clientTokensAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      const items = [...node.state().tokens.all()].map(({ hash: _hash, index: _index, endTs, ...token }) => ({
        ...token,
        ...(endTs === undefined ? {} : { expires: new Date(endTs).toISOString() }),
      }));
      return { body: { items } };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/tokens/:id',
    cell: { all: 'write' },
    needs: 'admin',
    summary: 'Revoke a token',
    params: idParams,
    query: noQuery,
    answers: { 200: indexAnswer },
    handle: async ({ params: { id }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'RevokeToken', token: id }, idempotencyKey));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
  route({
    method: 'POST',
    // Not `DELETE /v1/tokens`, which a script with an empty id could send.
    path: '/v1/tokens/revoke',
    cell: { all: 'write' },
    needs: 'admin',
    summary: "Revoke all tokens of clients in one step, also that of this request. A voter's operator.token then creates the next",
    query: noQuery,
    answers: { 200: indexAnswer },
    handle: async ({ idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'RevokeAllTokens' }, idempotencyKey));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
];

/** Lets a page offer only what its token can do. */
export const rightsRoute = (access: Access): Route =>
  route({
    method: 'GET',
    path: '/v1/rights',
    cell: 'own',
    needs: 'read',
    summary: "The scopes that this request's token can use, and whether it can cast the ballots of this node",
    query: viewQuery,
    answers: { 200: z.object({ scopes: z.array(z.enum(scopes)), isOperator: z.boolean() }) },
    handle: async ({ query: { consistency }, read, refusal, header }) => {
      await read(consistency);
      const isOperator = await access.admit('operator', bearerOf(header('authorization'))).then(
        () => true,
        () => false,
      );
      return { body: { scopes: scopes.filter((scope) => refusal(undefined, scope) === undefined), isOperator } };
    },
  });
