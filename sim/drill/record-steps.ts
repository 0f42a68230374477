import { agentId, nodeId } from '../../src/core/ids.ts';
import type { Command, SessionCommand } from '../../src/state/commands.ts';
import { reportKinds } from '../../src/state/copies.ts';
import type { StateDriver } from './state-driver.ts';

/** At times a session, a token and an idempotency key, which all leave traces in the state. */
export function senderOf(driver: StateDriver): Partial<SessionCommand> {
  const { sessions, tokens, index } = driver.state;
  const session = driver.maybe(4, driver.one(sessions));
  return {
    ...(session && { session: session.id, seq: index, acked: Math.max(0, index - 100), checksum: driver.below(1000) }),
    by: driver.maybe(4, driver.one(tokens.all())?.id),
    idempotencyKey: driver.maybe(8, `once-${index}`),
  };
}

/** Writes a record that work alone doesn't make. Its fields differ from each other, so that a swap shows. */
export function writeRecord(driver: StateDriver): void {
  const { index, registry } = driver.state;
  const name = `hand-${driver.below(3)}`;
  const hash = String(index).padStart(64, 'a');
  const ttlMs = 60_000 + index;
  const node = nodeId(`id-of-${name}`);
  const agent = agentId(name);
  const member = { nodeId: node, name, http: `http://${name}:7401`, peer: `${name}:7501`, promote: driver.oneIn(2) };
  const rights = { agents: driver.maybe(3, 'hand-*'), swarm: driver.maybe(3, 'night'), keys: driver.maybe(3, 'hand') };
  const generation = registry.get(agent)?.generation ?? 0;
  const commands: readonly Command[] = [
    { op: 'OpenSession', nonce: hash.slice(32) },
    { op: 'PutKey', key: name, value: hash, ifVersion: driver.maybe(3, 1), ...driver.maybe(2, { ttlMs }) },
    { op: 'DeleteKey', key: name, ifVersion: undefined },
    { op: 'CreateToken', token: name, hash, scopes: ['submit', 'work', 'keys'], ...rights, ttlMs: driver.maybe(2, ttlMs) },
    { op: 'RevokeToken', token: name },
    { op: 'PutJoinToken', hash, ttlMs },
    { op: 'PutMember', member: { ...member, ...driver.maybe(2, { labels: { zone: 'a' } }), ...driver.maybe(2, { spare: true }) } },
    { op: 'PutLayout', layout: { survive: 'region', voters: { a: 2, b: 2, c: 2 }, leaders: ['b', 'a'] }, ifVersion: undefined },
    { op: 'PutAutopilot', mode: 'act', replaceAfterMs: 2 * ttlMs, stableForMs: ttlMs },
    { op: 'RecordExchange', old: node, new: nodeId('spare') },
    { op: 'ReportCopy', kind: driver.pick(reportKinds), index, stateHash: hash, tookMs: 900, ageMs: ttlMs },
    { op: 'PutSecret', name, value: hash },
    { op: 'PutHandleKey', hex: hash },
    { op: 'PutQueue', queue: 'idle', patch: '{}', paused: !driver.oneIn(3), who: 'kim', reason: 'an audit' },
    { op: 'SendMessage', kind: 'agent', to: agent, from: agentId('hand-0'), text: hash, task: 'a-task' },
    { op: 'ReservePaths', agent, generation, paths: ['notes'], ttlMs, isShared: true, why: 'a rename' },
  ];
  driver.send(driver.pick(commands), senderOf(driver));
}
