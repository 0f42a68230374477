import { agentId, nodeId } from '../../src/core/ids.ts';
import type { Command, SessionCommand } from '../../src/state/commands.ts';
import { reportKinds } from '../../src/state/copies.ts';
import type { Bench } from './bench.ts';

/** At times a session, a token and an idempotency key, which all leave traces in the state. */
export function senderOf(bench: Bench): Partial<SessionCommand> {
  const { sessions, tokens, index } = bench.state;
  const session = bench.maybe(4, bench.one(sessions));
  return {
    ...(session && { session: session.id, seq: index, acked: Math.max(0, index - 100), checksum: bench.below(1000) }),
    by: bench.maybe(4, bench.one(tokens.all())?.id),
    idempotencyKey: bench.maybe(8, `once-${index}`),
  };
}

/** Writes a record that work alone doesn't make. Its fields differ from each other, so that a swap shows. */
export function writeRecord(bench: Bench): void {
  const { index, registry } = bench.state;
  const [name, hash, ttlMs] = [`hand-${bench.below(3)}`, String(index).padStart(64, 'a'), 60_000 + index];
  const [node, agent] = [nodeId(`id-of-${name}`), agentId(name)];
  const member = { nodeId: node, name, http: `http://${name}:7401`, peer: `${name}:7501`, promote: bench.oneIn(2) };
  const rights = { agents: bench.maybe(3, 'hand-*'), swarm: bench.maybe(3, 'night'), keys: bench.maybe(3, 'hand') };
  const generation = registry.get(agent)?.generation ?? 0;
  const commands: readonly Command[] = [
    { op: 'OpenSession', nonce: hash.slice(32) },
    { op: 'PutKey', key: name, value: hash, ifVersion: bench.maybe(3, 1), ...bench.maybe(2, { ttlMs }) },
    { op: 'DeleteKey', key: name, ifVersion: undefined },
    { op: 'CreateToken', token: name, hash, scopes: ['submit', 'work', 'keys'], ...rights, ttlMs: bench.maybe(2, ttlMs) },
    { op: 'RevokeToken', token: name },
    { op: 'PutJoinToken', hash, ttlMs },
    { op: 'PutMember', member: { ...member, ...bench.maybe(2, { labels: { zone: 'a' } }), ...bench.maybe(2, { spare: true }) } },
    { op: 'PutLayout', layout: { survive: 'region', voters: { a: 2, b: 2, c: 2 }, leaders: ['b', 'a'] }, ifVersion: undefined },
    { op: 'PutAutopilot', mode: 'act', replaceAfterMs: 2 * ttlMs, stableForMs: ttlMs },
    { op: 'RecordExchange', old: node, new: nodeId('spare') },
    { op: 'ReportCopy', kind: bench.pick(reportKinds), index, stateHash: hash, tookMs: 900, ageMs: ttlMs },
    { op: 'PutSecret', name, value: hash },
    { op: 'PutHandleKey', hex: hash },
    { op: 'PutQueue', queue: 'idle', patch: '{}', paused: !bench.oneIn(3), who: 'kim', reason: 'an audit' },
    { op: 'SendMessage', kind: 'agent', to: agent, from: agentId('hand-0'), text: hash, task: 'a-task' },
    { op: 'ReservePaths', agent, generation, paths: ['notes'], ttlMs, isShared: true, why: 'a rename' },
  ];
  bench.send(bench.pick(commands), senderOf(bench));
}
