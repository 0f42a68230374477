import { memberRoutes } from '../../src/api/routes/members.ts';
import { joinedAnswer } from '../../src/contract/answers/members.ts';
import { defined } from '../../src/core/assert.ts';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { isObject } from '../../src/core/object-of.ts';
import { SeededRandom } from '../../src/core/random.ts';
import type { Roster } from '../../src/node/members/genesis.ts';
import { createJoinToken, joinRequest, type JoinToken, readJoinToken } from '../../src/node/members/join-token.ts';
import type { NodeService } from '../../src/node/service.ts';
import { HttpApi } from '../clients/http-api.ts';
import { urlOf } from '../clients/people.ts';
import { seedOf } from '../guarded/signers.ts';
import { TokenAdmitsOne } from '../invariants/join-tokens.ts';
import type { Machine } from '../world/machine.ts';
import { streams } from '../world/streams.ts';
import type { World } from '../world/world.ts';
import { beginAdminJob, pause, persist } from './jobs.ts';

/** The shortest life that the API gives a token. */
const leastTtlMs = 1000;
const repeatMs = 3000;

/**
 * Makes one token, with which all these machines ask drawn voters to join, `afterMs` later. Each repeats its request
 * once after the answer, by when it may have been removed again. With the `names` of all machines, they ask for the
 * role `auto`.
 */
export function joinByToken(world: World, machines: readonly Machine[], ttlMs: number, afterMs: number, names?: readonly string[]): void {
  for (const { index } of machines) world.trace.event('token', index);
  const random = new SeededRandom(world.stream(streams.joins).below(2 ** 31) + world.trace.count);
  const anyVoter = (): Machine | undefined => {
    const voters = world.machines.filter(({ id, replica }) => replica?.raft.configuration.voters.includes(id) === true);
    return voters[random.below(Math.max(1, voters.length))];
  };
  const join = async (machine: Machine, { token, invariant }: Issued, pauseMs: number): Promise<void> => {
    await pause(world, pauseMs);
    const body = requestOf(machine, token, names?.[machine.index]);
    const answer = await persist(world, anyVoter, (service) => {
      world.noteFault(0);
      return ask(service, body);
    });
    if (answer === undefined) return;
    invariant.answered(machine.id, answer !== 'refused');
    if (answer !== 'refused') world.queue.after(1, () => startWith(world, machine, answer));
  };
  beginAdminJob(world, async () => {
    const newSeed = (): Uint8Array => Uint8Array.from({ length: 32 }, () => random.below(256));
    const issued = await persist(world, anyVoter, (service) => issue(world, service, newSeed(), Math.max(leastTtlMs, ttlMs)));
    if (issued === undefined) world.counts.abandoned.push('join');
    else await Promise.all(machines.map((each) => join(each, issued, afterMs).then(() => join(each, issued, random.below(repeatMs)))));
  });
}

interface Issued {
  readonly token: JoinToken;
  readonly invariant: TokenAdmitsOne;
}

/** Not through the route, which takes its seed from the system. */
async function issue(world: World, service: NodeService, seed: Uint8Array, ttlMs: number): Promise<Issued | undefined> {
  const { token, hash } = createJoinToken(service.genesis(), [service.status().nodeId], undefined, seed);
  const stateOf = (node: NodeId) => defined(world.machines.find(({ id }) => id === node)?.replica, 'a node that applies runs').state;
  const invariant = new TokenAdmitsOne(hash, stateOf);
  world.observer.add(invariant);
  const { ok } = await service.submit({ op: 'PutJoinToken', hash, ttlMs });
  return ok ? { token: defined(readJoinToken(token), 'a new token can be read'), invariant } : undefined;
}

function requestOf({ id, index }: Machine, token: JoinToken, machine: string | undefined): string {
  const name = `n${index + 1}`;
  const role = machine === undefined ? { role: 'voter' } : { role: 'auto', labels: { machine } };
  const where = { name, http: urlOf(index), peer: `${name}:7400`, ...role };
  return JSON.stringify(joinRequest(token, { nodeId: id, privateKey: { raw: seedOf(index) } }, where));
}

/** Returns undefined after a failure that says nothing about the token. */
async function ask(service: NodeService, body: string): Promise<Roster | 'refused' | undefined> {
  const routes = memberRoutes(service, () => {});
  const request = { method: 'POST', url: new URL('http://node/v1/members/join'), headers: {}, body, signal: new AbortController().signal };
  const { status, text } = await new HttpApi(service, routes).answer(request);
  const answer: unknown = JSON.parse(text);
  if (status !== 200) return isObject(answer) && answer['code'] === 'token_refused' ? 'refused' : undefined;
  const { index, members } = joinedAnswer.parse(answer).roster;
  return { index, members: members.map((member) => ({ ...member, nodeId: nodeId(member.nodeId) })) };
}

/** A daemon starts with the roster of the answer. */
function startWith(world: World, machine: Machine, roster: Roster): void {
  if (world.isHealed || !machine.isUp || machine.isPaused || machine.isRewritten) return;
  world.noteFault(0);
  machine.crash({ isPowerLost: false });
  machine.disk.files.roster = roster;
  machine.start();
}
