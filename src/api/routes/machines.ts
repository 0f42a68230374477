import { machinesAnswer, machineTokenAnswer, revokedMachineAnswer } from '../../contract/answers/machines.ts';
import { noQuery, readQuery } from '../../contract/requests/general.ts';
import { machineBody, machineParams } from '../../contract/requests/machines.ts';
import type { Listed } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { createClientToken } from '../../node/client-token.ts';
import type { NodeService } from '../../node/service.ts';
import { operatorId, tokensEndingWith } from '../../state/tokens.ts';
import { resultOf, route, type Route } from '../route.ts';

/** The machines of a cluster. A machine is the tokens that carry its name, and the member of that name. */
export const machineRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/machines',
    cell: 'own',
    needs: 'read',
    summary: 'The machines that run a node or have joined with an invitation',
    query: readQuery,
    answers: { 200: machinesAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      const invited = [...node.state().tokens.all()].flatMap(({ machine }) => machine ?? []);
      const names = new Set([...invited, ...node.status().members.map(({ name }) => name)]);
      return { body: { items: [...names].map((name) => machineView(node, name)) } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/machines',
    cell: 'own',
    needs: 'admin',
    summary: 'Give a machine a token with the scope admin',
    query: noQuery,
    body: machineBody,
    answers: { 201: machineTokenAnswer },
    handle: async ({ body: { name, tokenSecret }, submit, signal }) => {
      await node.readPoint('linearizable', { signal });
      const { id, token, hash } = machineTokenOf(node, name, tokenSecret);
      resultOf(
        await submit({ op: 'AdmitMachine', machine: name, token: id, hash, scopes: ['admin'], invitation: undefined, joinHash: undefined }),
      );
      return { status: 201, body: { name, token } };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/machines/:name/tokens',
    cell: 'own',
    needs: 'token',
    awaitsReplay: true,
    summary:
      "Revoke a machine's tokens; needs one of them, or the scope admin. With another's token, also revoke the tokens and invitations that the machine has made",
    params: machineParams,
    query: noQuery,
    answers: { 200: revokedMachineAnswer },
    handle: async ({ params: { name }, by, check, submit, signal }) => {
      await node.readPoint('linearizable', { signal });
      const { tokens, members } = node.state();
      const held = tokens.ofMachine(name).map(({ id }) => id);
      if (held.includes(by ?? '')) {
        // The caller's own token goes last, because the log takes no command of a revoked one.
        for (const token of held.toSorted((a, b) => Number(a === by) - Number(b === by)))
          resultOf(await submit({ op: 'RevokeToken', token }));
        return { body: { name } };
      }
      check({}, 'admin');
      const ending = tokensEndingWith(name, tokens.all());
      const hasInvited = [...members.tokens()].some(([, { madeOn }]) => madeOn === name);
      if (ending.length === 0 && !hasInvited && node.status().members.every((member) => member.name !== name))
        throw new QuorateError(failure('not_found', `there is no machine ${name}`));
      resultOf(await submit({ op: 'RevokeMachine', machine: name }));
      return { body: { name } };
    },
  }),
];

function machineView(node: NodeService, name: string): Listed<typeof machinesAnswer> {
  const { tokens, registry } = node.state();
  const own = tokens.ofMachine(name);
  const member = node.status().members.find((each) => each.name === name);
  const scopes = [...new Set(own.flatMap((token) => token.scopes))];
  const agents = [...registry.all()].filter(({ by, state }) => state !== 'down' && own.some(({ id }) => id === by)).map(({ id }) => id);
  if (member !== undefined) return { name, role: member.voter ? 'voter' : 'learner', http: member.http, scopes, agents };
  return { name, role: scopes.every((scope) => scope === 'read') ? 'viewer' : 'worker', scopes, agents };
}

interface MachineToken {
  readonly name: string;
  readonly id: string;
  readonly token: string;
  readonly hash: string;
}

/**
 * The token with this secret, or else a new one for `name`. Its id is the machine's name, so that the history shows who
 * did what. No id is used twice, so later tokens are `NAME.2`, `NAME.3` and so on.
 */
export function machineTokenOf(node: NodeService, name: string, secret: string): MachineToken {
  const { tokens } = node.state();
  for (const { id, hash, machine } of tokens.all()) {
    const made = createClientToken(id, secret);
    if (machine !== undefined && made.hash === hash) return { name: machine, id, ...made };
  }
  const isTaken = (id: string): boolean => id === operatorId || id === 'leader' || tokens.retired.has(id) || tokens.get(id) !== undefined;
  let free = name;
  for (let number = 2; isTaken(free); number++) free = `${name}.${number}`;
  return { name, id: free, ...createClientToken(free, secret) };
}
