import { expect } from 'chai';
import { createClient, createWorker } from '../../src/index.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { modernAt } from '../support/api/mcp-clients.ts';
import { until } from '../support/polling.ts';

const parentOf = (digit: string): string => `00-${digit.repeat(32)}-${'b'.repeat(16)}-01`;
const traceparent = parentOf('a');
const members = (count: number, length: number): string[] => Array.from({ length: count }, (_, i) => `v${i}=`.padEnd(length, 'x'));

describe('api: the headers tracestate and X-Correlation-ID', () => {
  let node: LocalNode;

  before(async () => {
    node = await localNode();
  });

  after(() => node.stop());

  async function post(body: unknown, headers: Record<string, string> = {}) {
    const answer = await fetch(`${node.base}/v1/tasks`, { method: 'POST', body: JSON.stringify(body), headers });
    return { status: answer.status, body: Object(await answer.json()) };
  }
  const taskOf = async (id: string) => Object(await (await fetch(`${node.base}/v1/tasks/${id}`)).json());
  async function taskWith(headers: Record<string, string>, fields = {}) {
    const { status, body } = await post({ type: 't', ...fields }, headers);
    expect(status, JSON.stringify(body)).to.equal(201);
    return await taskOf(body.id);
  }

  const long = `long=${'x'.repeat(200)}`;
  const short = members(6, 100);
  const states: readonly (readonly [what: string, header: string, kept: string | undefined])[] = [
    ['its members without white space', 'a=1 ,\t, t@b=x y', 'a=1,t@b=x y'],
    ['only its valid members', 'A=1,b=2,c=,d=é,e=1=2', 'b=2'],
    ['nothing of a text without members', 'nonsense', undefined],
    ['32 members', members(40, 6).join(','), members(32, 6).join(',')],
    ['512 characters, without the long members and then the last', [long, ...short].join(','), short.slice(0, 5).join(',')],
  ];
  for (const [what, tracestate, kept] of states)
    it(`keeps of a tracestate ${what}`, async () => {
      const task = await taskWith({ traceparent, tracestate });

      expect([task.traceparent, task.tracestate]).to.deep.equal([traceparent, kept]);
    });

  it('drops a tracestate whose traceparent is missing, invalid or overridden', async () => {
    const tracestate = 'a=1';
    const tasks = [
      await taskWith({ tracestate }),
      await taskWith({ tracestate, traceparent: parentOf('0') }),
      await taskWith({ tracestate, traceparent }, { traceparent: parentOf('c') }),
    ];

    for (const task of tasks) expect(task).to.not.have.property('tracestate');
  });

  it('ignores an invalid traceparent, and keeps one of a later version as version 00', async () => {
    const later = `cc${traceparent.slice(2)}-more`;

    for (const invalid of [parentOf('0'), traceparent.replaceAll('b', '0'), `ff${traceparent.slice(2)}`, `${traceparent}-more`])
      expect(await taskWith({ traceparent: invalid })).to.not.have.property('traceparent');
    expect(await taskWith({ traceparent: later, tracestate: 'a=1' })).to.include({ traceparent });
    expect(await taskWith({}, { traceparent: later })).to.include({ traceparent });
  });

  it('keeps the valid members of a baggage', async () => {
    expect(await taskWith({ baggage: 'junk,a=1,\tb=2,c=é' })).to.include({ baggage: 'a=1, b=2' });
  });

  it('hands no agent the invalid traceparent of a field', async () => {
    const client = createClient({ endpoints: [node.base] });
    const worker = createWorker({ client, agent: { id: 'zero', capabilities: [] } }).onTask(
      'zero',
      async (task) => task.traceparent ?? 'none',
    );
    await worker.start();

    const { id } = await client.tasks.submit({ type: 'zero', traceparent: parentOf('0') });
    const result = await until('the result', async () => (await taskOf(id)).result ?? undefined);
    await worker.drain();
    client.close();

    expect(result).to.equal('none');
  });

  it('takes the correlation from the header, unless the task has its own or the header is no valid one', async () => {
    const correlationOf = async (id: string, fields = {}) => (await taskWith({ 'x-correlation-id': id }, fields)).correlation;

    expect(await correlationOf('order 7')).to.equal('order 7');
    expect(await correlationOf('order 7', { correlation: 'own' })).to.equal('own');
    for (const id of ['', 'é', 'x'.repeat(129)]) expect(await correlationOf(id)).to.equal(undefined);
  });

  it('takes a repeat with other headers for the same task', async () => {
    const send = (n: number) =>
      post({ type: 't' }, { 'idempotency-key': 'k', traceparent, tracestate: `a=${n}`, 'x-correlation-id': `try-${n}` });

    const first = await send(1);
    const second = await send(2);

    expect(second.body.id).to.equal(first.body.id);
    expect(await taskOf(first.body.id)).to.include({ correlation: 'try-1' });
  });

  it('accepts tied tasks that have no room for the headers, and keeps their traceparent', async () => {
    const tasks = Array.from({ length: 100 }, (_, i) => ({
      id: `tied-${i}`,
      type: 't',
      payload: 'x'.repeat(10_280),
      after: i === 0 ? [] : ['tied-0'],
    }));

    const { status } = await post(tasks, { traceparent, tracestate: short.slice(0, 5).join(','), 'x-correlation-id': 'c'.repeat(128) });

    expect(status).to.equal(200);
    expect(await taskOf('tied-99'))
      .to.include({ traceparent })
      .and.not.have.any.keys('tracestate', 'correlation');
  });

  it("accepts a tracestate in MCP's _meta", async () => {
    const client = await modernAt(node.base);

    await client.callTool({
      name: 'submit_work',
      arguments: { items: [{ id: 'm', type: 't' }] },
      _meta: { traceparent, tracestate: 'a=1' },
    });
    await client.close();

    const task = await taskOf('m');
    expect([task.traceparent, task.tracestate]).to.deep.equal([traceparent, 'a=1']);
  });

  it('refuses an invalid field, and a valid one until the upgrade is finished', async () => {
    expect((await post({ type: 't', tracestate: 'a=1\n' })).body).to.include({ code: 'invalid_argument' });
    expect((await post({ type: 't', tracestate: 'a=1' })).body.code).to.equal(undefined);
  });

  it('hands the context to a handler and its children, but no tracestate to a child in another trace', async () => {
    const client = createClient({ endpoints: [node.base] });
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] } }).onTask('parent', async (task, context) => {
      const children = [
        { id: 'same', type: 'child' },
        { id: 'other', type: 'child', traceparent: parentOf('c') },
      ];
      await context.spawn('children', children, { detached: true });
      return { correlation: task.correlation, tracestate: task.tracestate ?? null };
    });
    await worker.start();

    await post({ id: 'parent', type: 'parent' }, { traceparent, tracestate: 'a=1', 'x-correlation-id': 'c-1' });
    const { result } = await client.tasks.result('parent');
    await worker.drain();
    client.close();

    const same = await taskOf('same');
    const other = await taskOf('other');
    expect(result).to.deep.equal({ correlation: 'c-1', tracestate: 'a=1' });
    expect([same.correlation, same.tracestate, other.tracestate]).to.deep.equal(['c-1', 'a=1', undefined]);
  });
});
