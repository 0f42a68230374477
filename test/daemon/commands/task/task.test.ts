import { expect } from 'chai';
import { registeredSchema } from '../../../../daemon/cli/answers/agents.ts';
import { agentId } from '../../../../src/core/ids.ts';
import type { Command } from '../../../../src/state/commands.ts';
import type { Task } from '../../../../src/tasks/task.ts';
import { type LocalNode, localNode } from '../../../support/api/local-node.ts';
import { until } from '../../../support/polling.ts';
import { run, runWith } from '../../../support/processes/run.ts';

describe('task: commands @slow', () => {
  let local: LocalNode;
  let at: readonly string[];
  before(async () => {
    local = await localNode();
    at = ['--endpoints', local.base];
  });
  after(() => local.stop());

  const tasksOf = (type: string): readonly Task[] => [...local.node.service.state().tasks].filter((task) => task.type === type);
  const call = async (method: string, path: string, body: unknown): Promise<unknown> =>
    (await fetch(local.base + path, { method, body: JSON.stringify(body) })).json();

  it('submits no task of a file whose last is not valid', async () => {
    const lines = Array.from({ length: 600 }, (_, i) => `{"type":"many","payload":${i}}`);
    const submit = (text: string) => runWith({ readStdin: () => Promise.resolve(text) }, 'task', 'submit', '--from', '-', ...at);

    const first = await submit(['', ...lines.slice(0, 599), '{"type":"many","priority":10}'].join('\n'));
    const second = await submit(['', ...lines].join('\n'));

    expect([first.code, second.code]).to.deep.equal([2, 0]);
    expect(first.err).to.match(/line 601: task 601 \S+ priority: .*; no task was submitted/);
    expect(tasksOf('many')).to.have.length(600);
  });

  it('warns against deleting a rejected line, and submits no task twice once it is empty', async () => {
    const submit = (second: string) => {
      const text = ['{"type":"kept","payload":1}', second, '{"type":"kept","payload":3}'].join('\n');
      return runWith({ readStdin: () => Promise.resolve(text) }, 'task', 'submit', '--from', '-', '--id', 'kept', ...at);
    };

    const first = await submit('{"type":"kept","queue":"unknown"}');
    const again = await submit('');

    expect(first.err).to.include('no task is submitted twice if each keeps its line, so empty a line rather than delete it');
    expect([again.code, tasksOf('kept').length]).to.deep.equal([0, 2]);
  });

  it('submits a whole file before it prints, because its reader may go away', async () => {
    const text = Array.from({ length: 600 }, () => '{"type":"piped"}').join('\n');
    const submitted: number[] = [];
    const parts = { readStdin: () => Promise.resolve(text), out: () => void submitted.push(tasksOf('piped').length) };

    await runWith(parts, 'task', 'submit', '--from', '-', '-o', 'ndjson', ...at);

    expect(submitted).to.have.length(600).and.include(600).and.not.include(500);
  });

  it('names the task if the wait for its result is interrupted', async () => {
    const stop = new AbortController();
    const waiting = runWith({ interrupt: stop.signal }, 'task', 'submit', 'alone', '--wait', ...at);
    const { id } = await until('the task', () => tasksOf('alone')[0]);
    stop.abort();

    const { code, err } = await waiting;
    expect(code).to.equal(130);
    // The answer to the submission may still have been on its way.
    expect(err).to.include('quorate: task submit: interrupted — ').and.to.include(id);
  });

  it('says that an agent may still complete a task that was cancelled', async () => {
    await run('task', 'submit', 'held', '--id', 'held', '--requires', 'x', ...at);
    await run('task', 'submit', 'free', '--id', 'free', ...at);
    const { generation } = registeredSchema.parse(await call('PUT', '/v1/agents/a', { capabilities: ['x'] }));
    await call('POST', '/v1/agents/a/claims', { generation, waitMs: 5000, types: ['held'] });

    const held = await run('task', 'cancel', 'held', ...at);
    const free = await run('task', 'cancel', 'free', ...at);

    expect(held.out).to.equal('task held is cancelling: its agent was told to stop, but may still complete it\n');
    expect(free.out).to.equal('task free is cancelled\n');
  });

  it('says why a task that was deleted does not run again under its id', async () => {
    const submit = (...flags: readonly string[]) => run('task', 'submit', 'once', '--id', 'once', '--requires', 'y', ...flags, ...at);
    await submit();
    const { generation } = registeredSchema.parse(await call('PUT', '/v1/agents/b', { capabilities: ['y'] }));
    await call('POST', '/v1/agents/b/claims', { generation, waitMs: 5000, types: ['once'] });
    await call('POST', '/v1/tasks/once/fail', { fence: tasksOf('once')[0]?.fence, error: 'x', retryable: false });
    await run('dlq', 'purge', ...at);

    const again = await submit();
    const waiting = await submit('--wait');

    expect(again).to.include({ code: 0, out: 'task once was dead, and its record is deleted: choose another --id to run it again\n' });
    expect(waiting.code).to.equal(3);
    expect(waiting.err).to.include('task once was dead, and its record is deleted — choose another --id to run it again');
  });

  it('explains what an agent holds that has ended more tasks than a page has', async () => {
    await call(
      'POST',
      '/v1/tasks',
      Array.from({ length: 1000 }, () => ({ type: 'quick', requires: ['z'] })),
    );
    const { generation } = registeredSchema.parse(
      await call('PUT', '/v1/agents/c', { capabilities: ['z'], concurrency: 1000, ttlMs: 60_000 }),
    );
    const claim = () => call('POST', '/v1/agents/c/claims', { generation, max: 256, waitMs: 5000, types: ['quick', 'long'] });
    while (tasksOf('quick').some(({ state }) => state === 'pending')) await claim();
    const results = tasksOf('quick').map(({ id, fence }) => ({ op: 'CompleteTask', task: id, fence, result: '1' }) as const);
    await Promise.all(results.map((result) => local.node.service.submit(result)));
    await run('task', 'submit', 'long', '--id', 'long', '--requires', 'z', ...at);
    await claim();

    const { out } = await run('explain', 'agent', 'c', ...at);

    expect(out).to.include('it holds 1 task:\n    long, ');
  });

  it('explains who could take a task if a page of others comes first', async () => {
    const submit = (command: Command) => local.node.service.submit(command);
    const fields = { capabilities: ['pod'], swarms: [], concurrency: 1, weight: 1, labels: {}, ttlMs: 60_000, node: '', ahead: 0 };
    const registration = { op: 'RegisterAgent', ...fields, role: undefined, group: undefined } as const;
    const drained = Array.from({ length: 1000 }, (_, i) => agentId(`pod-${1000 + i}`));
    await Promise.all([...drained, agentId('pod-z')].map((agent) => submit({ ...registration, agent })));
    await Promise.all(drained.map((agent) => submit({ op: 'DrainAgent', agent, generation: undefined })));
    await run('task', 'submit', 'waits', '--id', 'waits', '--requires', 'pod', ...at);

    const { out } = await run('explain', 'task', 'waits', ...at);

    expect(out).to.include('available: pod-z\n').and.to.include('and 992 more\n  the next agent that claims');
  });
});
