import { createHash } from 'node:crypto';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { submission } from '../../src/client/arguments.ts';
import type { TaskSubmission } from '../../src/client/types.ts';
import { taskBody } from '../../src/contract/requests/tasks.ts';
import { agentId, taskId } from '../../src/core/ids.ts';
import { submissionOf } from '../../src/state/submission.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

describe('client: a submission that is repeated over HTTP', () => {
  const bodies: Record<string, Omit<TaskSubmission, 'id'>> = {
    'with nothing but its type': { type: 't' },
    'with its fields in another order': { payload: { b: 1, a: [new Date(0), undefined, { c: undefined }] }, type: 't', priority: 3 },
    'with everything': {
      type: 't',
      requires: ['a'],
      swarm: 's',
      maxAttempts: 1,
      leaseMs: 500,
      deadlineMs: 1000,
      delayMs: 5,
      backoff: { factor: 3, baseMs: 1, maxMs: 9 },
    },
  };
  for (const [how, body] of Object.entries(bodies)) {
    it(`is the same task: ${how}`, async () => {
      const cluster = new MemoryCluster();
      const client = cluster.client();
      await cluster.outcome(client.tasks.submit({ id: 'one', ...body }));

      const overHttp = taskBody.parse(JSON.parse(JSON.stringify(body)));
      const result = cluster.apply(
        submissionOf(taskId('one'), { ...overHttp, swarm: overHttp.swarm, deadlineMs: overHttp.deadlineMs }, sha256),
      );

      expect(result).to.deep.include({ ok: true });
      expect(result.ok && result.value).to.include({ kind: 'task', created: false });
      client.close();
    });
  }
});

describe("client: a submission's digest", () => {
  it('is refused like any bad argument if the payload is nested too deep for the stack', () => {
    const payload: unknown = JSON.parse(`${'['.repeat(4000)}${']'.repeat(4000)}`);

    expect(() => submission({ type: 't', payload }, 'one'))
      .to.throw()
      .with.property('code', 'invalid_argument');
  });

  it('is the hash of its fields as JSON, with the names of every object in order', async () => {
    const sorted = (value: unknown): string => {
      if (typeof value !== 'object' || value === null) return JSON.stringify(value);
      if (Array.isArray(value)) return `[${value.map(sorted).join()}]`;
      const names = Object.keys(value).toSorted();
      return `{${names.map((name) => `${JSON.stringify(name)}:${sorted(Reflect.get(value, name))}`).join()}}`;
    };
    const text = fc.string();
    const number = fc.nat();
    const payloads = fc.oneof(fc.jsonValue(), fc.dictionary(fc.constantFrom('9', '10', 'a', 'b'), number));
    const backoff = fc.record({ maxMs: number, factor: number, baseMs: number });
    const texts = { type: text, swarm: text, queue: text, title: text, requires: fc.array(text), labels: fc.dictionary(text, text) };
    const tasks = fc.record({ ...texts, payload: payloads, backoff, priority: number, deadlineMs: number }, { requiredKeys: ['type'] });

    await fc.assert(
      fc.property(tasks, (task) => {
        const { op: _op, task: _id, own: _own, digest, payload, ...fields } = submission(task, 'one');

        expect(digest).to.equal(sha256(sorted({ ...JSON.parse(JSON.stringify(fields)), payload: JSON.parse(payload) })));
      }),
    );
  });

  it('covers only what is sent, because a node may check it', () => {
    const backoff = { baseMs: 1, factor: 3, maxMs: 9 };
    const untyped = { type: 't', swarm: null, deadlineMs: null, backoff } as unknown as TaskSubmission;

    expect(submission(untyped, 'one')).to.deep.equal(submission({ type: 't', backoff }, 'one'));
  });
});

describe('client: an idempotency key', () => {
  const tasks = [1, 2, 3].map((n) => ({ id: `shard-${n}`, type: 'rebuild' }));

  it('of a bulk submission submits each task once, also those that look alike', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const alike = [...tasks, { type: 'rebuild' }, { type: 'rebuild' }];
    const submit = (some: readonly TaskSubmission[]) => cluster.outcome(client.tasks.submitAll(some, { idempotencyKey: 'import' }));

    const first = await submit(alike.slice(0, 4));
    const repeat = await submit(alike);

    expect(new Set(repeat.map(({ id }) => id)).size).to.equal(5);
    expect(repeat.slice(0, 4)).to.deep.equal(first);
    expect(cluster.state.tasks.live).to.equal(5);
    client.close();
  });

  it('that was used for another task is a conflict, though both look alike', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const [one = { type: '' }, other = { type: '' }] = tasks;
    await cluster.outcome(client.tasks.submit(one, { idempotencyKey: 'k' }));

    const refused = await cluster.outcome(client.tasks.submit(other, { idempotencyKey: 'k' }).catch((error: unknown) => String(error)));

    expect(refused).to.equal(
      'QuorateError: idempotency_conflict: the idempotency key was used for the task shard-1, so shard-2 was not submitted; use a new key',
    );
    client.close();
  });
});

describe('client: fields that untyped programs misspell', () => {
  const cluster = new MemoryCluster();
  const client = cluster.client();
  after(() => client.close());
  const refusalOf = (call: Promise<unknown>): Promise<unknown> => cluster.outcome(call.catch((error: unknown) => String(error)));

  it('are refused, and not replaced by their defaults', async () => {
    const task = { type: 't', require: ['gpu'] };
    const agent = { id: 'a', capabilities: [], ttl: 60_000 };

    expect(await refusalOf(client.tasks.submit(task))).to.include('invalid_argument: unknown field require of the task; known are type,');
    expect(await refusalOf(client.agents.register(agent))).to.include('invalid_argument: unknown field ttl of the agent');
  });

  it('a payload that has no JSON is refused, and not replaced by null', async () => {
    const payload = (): void => {};

    expect(await refusalOf(client.tasks.submit({ type: 't', payload }))).to.include('the payload is not JSON: it is a function');
  });

  it('conditions of writes are refused, and not dropped: the write would take a lock from its holder', async () => {
    const { version } = await cluster.outcome(client.kv.put('lock', 'me'));
    const none = null as unknown as number;
    const misspelled = { version: 0, timeoutMs: 5000 };

    expect(await refusalOf(client.kv.put('lock', 'you', { ifVersion: none }))).to.include('ifVersion is null');
    expect(await refusalOf(client.kv.put('lock', 'you', misspelled))).to.include('unknown field version of the write');
    expect(await refusalOf(client.kv.delete('lock', misspelled))).to.include('unknown field version of the write');
    expect(await refusalOf(client.kv.txn([{ key: 'lock', value: 'you', ifVersion: none }]))).to.include('ifVersion is null');
    expect(await refusalOf(client.kv.txn([{ key: 'lock', value: 'you', ...misspelled }]))).to.include(
      'unknown field version of the change',
    );

    expect(await cluster.outcome(client.kv.get('lock'))).to.deep.equal({ key: 'lock', value: 'me', version });
  });

  it('a generation that is none is refused, and not dropped: the call would remove the agent of another process', async () => {
    const { generation } = await cluster.outcome(client.agents.register({ id: 'a', capabilities: [] }));

    for (const none of ['1', null, Number.NaN] as unknown as number[]) {
      expect(await refusalOf(client.agents.deregister('a', { generation: none }))).to.include('invalid_argument: the generation is');
      expect(await refusalOf(client.agents.drain('a', { generation: none }))).to.include('invalid_argument: the generation is');
    }

    expect(cluster.state.registry.get(agentId('a'))).to.include({ generation, state: 'up' });
  });

  it('a transaction that would not do what it says is refused, and not acknowledged', async () => {
    const changes = [{}, { value: undefined }, { value: null as unknown as string, ifVersion: 0 }, { value: 'v', delete: true }];

    for (const change of changes)
      expect(await refusalOf(client.kv.txn([{ key: 'config', ...change }])), JSON.stringify(change)).to.include('invalid_argument');
  });
});

describe('client: text with half of an emoji', () => {
  it('is refused, because another one would be stored', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const half = '👍'.slice(0, 1);
    const writes = [client.kv.put('k', half), client.kv.put(half, 'v'), client.kv.txn([{ key: 'k', value: half }])];

    const answers = await cluster.outcome(Promise.allSettled(writes));

    for (const answer of answers) expect(answer).to.have.nested.property('reason.code', 'invalid_argument');
    expect(await cluster.outcome(client.kv.put('k', '👍'))).to.have.property('version');
    client.close();
  });
});
