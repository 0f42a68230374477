import { expect } from 'chai';
import { assert } from '../../src/core/assert.ts';
import { agentId, taskId } from '../../src/core/ids.ts';
import { parsedBytesOf } from '../../src/core/json-text.ts';
import { stateMemory } from '../../src/node/disk/disk-space.ts';
import type { Command, CommandOf } from '../../src/state/commands.ts';
import { Flaw } from '../../src/state/field.ts';
import { ClusterState } from '../../src/state/state.ts';
import { decodeSessionCommand, encodeSessionCommand } from '../../src/wire/commands.ts';
import { decodeSnapshot, encodeSnapshot } from '../../src/wire/snapshot.ts';
import { collectGarbage } from '../support/garbage.ts';
import { Log, registration, startTs, submission } from '../support/state/log.ts';
import { settings } from '../support/state/work-log.ts';

/** So many names of this length that no other item has. */
const names = (item: number, count: number, length = 1): string[] =>
  Array.from({ length: count }, (_, k) => `n${item}-${k}`.padEnd(length, 'x'));
const labelsOf = (item: number, count: number) => Object.fromEntries(names(item, count).map((name) => [name, name]));
const idOf = (item: number) => taskId(`task-${item}`.padEnd(26, 'x'));
const task = (item: number, fields: Partial<CommandOf<'SubmitTask'>> = {}): Command =>
  submission({ task: idOf(item), digest: String(item).padEnd(64, '0'), ...fields });
const times = (count: number, ...commands: Command[]): Command[] => Array.from({ length: count }, () => commands).flat();
const deletions = (item: number) => names(item, 8, 240).map((key) => ({ key, value: undefined, delete: true, ifVersion: undefined }));
const common = names(0, 64, 100).map(taskId);

/** The commands that add one item to a state. */
const shapes: Readonly<Record<string, (item: number) => readonly Command[]>> = {
  'plain tasks': (item) => [task(item)],
  'tasks with a type of their own': (item) => [task(item, { type: `type-${item}` })],
  'tasks in all lanes of their type': (item) => [task(item, { type: `type-${Math.floor(item / 10)}`, priority: item % 10 })],
  'tasks with many requirements': (item) => [task(item, { requires: names(item, 64) })],
  'tasks with labels': (item) => [task(item, { options: { labels: labelsOf(item, 16), correlation: `c${item}` } })],
  'tasks with a key': (item) => [task(item, { options: { key: `key-${item}`.padEnd(128, 'x') } })],
  'tasks with predecessors': (item) => [
    ...(item === 0 ? common.map((id) => task(0, { task: id })) : []),
    task(item, { options: { after: common } }),
  ],
  'tasks with a long history': (item) => [
    task(item),
    ...times(16, { op: 'CancelTask', task: idOf(item) }, { op: 'RetryTask', task: idOf(item) }),
  ],
  keys: (item) => [{ op: 'PutKey', key: `key-${item}`.padEnd(20, 'x'), value: 'v'.repeat(20), ifVersion: undefined, ttlMs: 60_000 }],
  'long keys that are written again': (item) => {
    const key = `key-${item}`.padEnd(1024, 'x');
    const put = (ttlMs?: number): Command => ({ op: 'PutKey', key, value: '', ifVersion: undefined, ttlMs });
    return [put(), put(60_000), { op: 'DeleteKey', key, ifVersion: undefined }, put(60_000), put(60_000)];
  },
  'tasks of deleted queues': (item) => [
    settings(`queue-${item}`, {}),
    task(item, { queue: `queue-${item}` }),
    { op: 'CancelTask', task: idOf(item) },
    { op: 'DeleteQueue', queue: `queue-${item}` },
  ],
  'short keys from long commands': (item) => [
    {
      op: 'TransactKeys',
      changes: [{ key: `key-${item}`.padEnd(20, 'x'), value: '', delete: false, ifVersion: undefined }, ...deletions(item)],
    },
  ],
  'refusals of long commands': (item) => [
    { op: 'TransactKeys', changes: [{ key: `key-${item}`.padEnd(20, 'x'), value: '', delete: false, ifVersion: 7 }, ...deletions(item)] },
  ],
  queues: (item) => [settings(`queue-${item}`, { requires: names(item, 64, 128) })],
  mailboxes: (item) => {
    const agent = agentId(`agent-${item}`.padEnd(128, 'x'));
    const message: Command = { op: 'SendMessage', kind: 'agent', to: agent, from: undefined, text: 'hello', task: undefined };
    return [registration({ agent }), message, { op: 'DeregisterAgent', agent, generation: undefined }];
  },
  'plain agents': (item) => [registration({ agent: agentId(`agent-${item}`) })],
  'agents with a group': (item) => [registration({ agent: agentId(`agent-${item}`), group: `g${item}`, role: 'primary' })],
  'agents with capabilities of their own': (item) => [registration({ agent: agentId(`agent-${item}`), capabilities: names(item, 16) })],
  'agents with labels': (item) => [registration({ agent: agentId(`agent-${item}`), labels: labelsOf(item, 64) })],
};

/** Large enough that code which is compiled meanwhile hardly counts. */
const filledBytes = 8 * 2 ** 20;

function filled(shape: string): ClusterState {
  const state = new ClusterState({ maxSenderText: Infinity });
  for (let item = 0; stateMemory(state).bytes < filledBytes; item++)
    for (const command of shapes[shape]?.(item) ?? []) {
      const isRefused = shape.startsWith('refusals');
      const idempotencyKey = isRefused ? `idempotency-${item}`.padEnd(36, 'x') : undefined;
      const decoded = decodeSessionCommand(encodeSessionCommand({ session: 0, seq: 0, acked: 0, idempotencyKey, command }));
      assert(!(decoded instanceof Flaw), 'the command is within its bounds');
      assert(state.apply(state.index + 1, startTs, decoded, []).ok !== isRefused, `${command.op} has its usual result`);
    }
  return state;
}

function measured<State>(make: () => State): { readonly state: State; readonly bytes: number } {
  collectGarbage();
  const before = process.memoryUsage().heapUsed;
  const state = make();
  collectGarbage();
  return { state, bytes: process.memoryUsage().heapUsed - before };
}

describe('node: the memory that it counts for its state @slow', () => {
  it('is about what the ids of tasks take that were read from a snapshot and then purged', () => {
    const log = new Log();
    const ids = Array.from({ length: 5000 }, (_, item) => idOf(item));
    for (const item of ids.keys()) log.must(task(item, { requires: names(0, 44, 128) }));
    const chunks = [...encodeSnapshot(log.state.snapshot(), 262_144)];

    const { state, bytes } = measured(() => {
      const restored = new Log();
      restored.state = ClusterState.restore(decodeSnapshot(chunks));
      restored.index = log.index;
      for (const id of ids) restored.must({ op: 'CancelTask', task: id });
      restored.later(restored.state.limits.retentionMs);
      while (restored.state.tasks.size > 0) restored.tick();
      return restored.state;
    });

    expect(bytes / stateMemory(state).bytes).to.be.below(2);
  });

  for (const shape of Object.keys(shapes))
    it(`is about what ${shape} take, also from a snapshot`, () => {
      const live = measured(() => filled(shape));
      const chunks = [...encodeSnapshot(live.state.snapshot(), 262_144)];
      const restored = measured(() => ClusterState.restore(decodeSnapshot(chunks)));

      const counted = stateMemory(live.state).bytes;
      // A node keeps 15 % of its heap free.
      expect(Math.max(live.bytes, restored.bytes) / counted).to.be.within(0.2, 1.15);
      expect(stateMemory(restored.state).bytes).to.equal(counted);
    });
});

describe('node: the memory that it counts for parsed JSON @slow', () => {
  const nested = (name: (level: number) => string): string =>
    `${Array.from({ length: 100 }, (_, level) => `{"${name(level)}":`).join('')}0${'}'.repeat(100)}`;
  const items: Readonly<Record<string, (item: number) => string>> = {
    'empty objects': () => `[${'{},'.repeat(300)}{}]`,
    'names that are numbers': () => nested(() => '34'),
    'escaped numbers': () => nested(() => '\\u00334'),
    'names of their own': (item) => JSON.stringify(Object.fromEntries(names(item, 100).map((name) => [name, 0.5]))),
    'nested names of their own': (item) => nested((level) => `n${item}-${level}`),
  };
  for (const [shape, itemOf] of Object.entries(items))
    it(`is at least what ${shape} take`, () => {
      const text = `[${Array.from({ length: 500 }, (_, item) => itemOf(item)).join(',')}]`;
      const counted = text.length + parsedBytesOf(text);

      expect(measured((): unknown => JSON.parse(text)).bytes / counted).to.be.below(1.15);
    });
});
