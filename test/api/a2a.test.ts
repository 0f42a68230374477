import { ListTasksRequest, SendMessageRequest, type Task, TaskState } from '@a2a-js/sdk';
import { type Client, ClientFactory } from '@a2a-js/sdk/client';
import { TaskNotCancelableError, TaskNotFoundError } from '@a2a-js/sdk/errors';
import { expect } from 'chai';
import { createClient, createWorker, FatalTaskError, type QuorateClient, type Worker } from '../../src/client/index.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';

const errorOf = (promise: Promise<unknown>): Promise<unknown> => promise.catch((error: unknown) => error);
const messageOf = (messageId: string, fields: object = {}) => ({ messageId, role: 'ROLE_USER', parts: [{ text: messageId }], ...fields });
const as = (token: string) => ({ serviceParameters: { authorization: `Bearer ${token}` } });

describe('api: A2A, with the official client', () => {
  let local: LocalNode;
  let admin = 'qo_right';
  let a2a: Client;
  let client: QuorateClient;
  let worker: Worker;

  async function post(path: string, body: unknown, headers: object = { 'a2a-version': '1.0' }) {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const answer = await fetch(local.base + path, {
      method: 'POST',
      body: text,
      headers: { authorization: `Bearer ${admin}`, ...headers },
    });
    return Object(await answer.json());
  }

  const rpc = (method: string, params: unknown, headers?: object) => post('/a2a', { jsonrpc: '2.0', id: 7, method, params }, headers);
  const tokenWith = async (rights: object): Promise<string> => (await post('/v1/tokens', rights)).token;

  async function send(messageId: string, fields: object, token = admin): Promise<Task> {
    const answer = await a2a.sendMessage(SendMessageRequest.fromJSON({ message: messageOf(messageId, fields) }), as(token));
    if (!('status' in answer)) throw new Error('the answer is no task');
    return answer;
  }

  const get = (id: string, token = admin) => a2a.getTask({ id, tenant: '' }, as(token));
  const cancel = (id: string, token = admin) => a2a.cancelTask({ id, tenant: '', metadata: undefined }, as(token));
  const list = (params: object, token = admin) => a2a.listTasks(ListTasksRequest.fromJSON(params), as(token));
  const reach = (id: string, state: TaskState): Promise<Task> =>
    until(`state ${state}`, async () => [await get(id)].find(({ status }) => status?.state === state));

  before(async () => {
    local = await localNode({ asksTokens: true, operatorToken: admin });
    admin = await tokenWith({ scopes: ['admin'] });
    client = createClient({ endpoints: [local.base], token: admin });
    worker = createWorker({ client, agent: { id: 'secret-name', capabilities: ['echo', 'fail', 'hang'] }, onError() {} })
      .onTask('echo', ({ payload }) => Promise.resolve(payload))
      .onTask('fail', () => Promise.reject(new FatalTaskError('no such file')))
      .onTask('hang', (_task, { signal }) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('stop')))));
    await worker.start();
    a2a = await new ClientFactory().createFromUrl(local.base);
  });

  after(async () => {
    await worker.drain({ deadlineMs: 0 });
    client.close();
    await local.stop();
  });

  it('the card needs no token, names no agent, and has the skills of the agents that are up', async () => {
    await client.agents.register({ id: 'leaving', capabilities: ['rust'] });
    const cardText = async (): Promise<string> => (await fetch(`${local.base}/.well-known/agent-card.json`)).text();
    expect(await cardText())
      .to.include('"rust"')
      .and.not.include('secret-name');

    await client.agents.drain('leaving');

    const card = await (await new ClientFactory().createFromUrl(local.base)).getAgentCard();
    expect(card.skills.map(({ id }) => id)).to.deep.equal(['echo', 'fail', 'hang']);
    expect(card.securitySchemes).to.have.keys('token');
  });

  it('a message becomes one task for an agent with the skill, and the result its artifact', async () => {
    const fields = { contextId: 'chat-1', metadata: { skill: 'echo' } };
    const { id } = await send('hello', fields);

    const { artifacts, history, contextId } = await reach(id, TaskState.TASK_STATE_COMPLETED);

    expect(artifacts[0]?.parts[0]?.content).to.deep.equal({ $case: 'data', value: { messageId: 'hello', parts: [{ text: 'hello' }] } });
    expect([contextId, history[0]?.parts[0]?.content?.value]).to.deep.equal(['chat-1', 'hello']);
    expect(await client.tasks.get(id)).to.deep.include({ type: 'echo', requires: ['echo'], correlation: 'chat-1' });
    expect(await send('hello', fields)).to.include({ id });
    expect((await rpc('SendMessage', { message: messageOf('hello') })).error).to.include({ code: -32_602 });
    expect(await errorOf(cancel(id))).to.be.instanceOf(TaskNotCancelableError);
  });

  it('a message that asks to wait is answered at the end of its task, with the error if that fails', async () => {
    const params = { message: messageOf('breaks'), metadata: { skill: 'fail' }, configuration: { returnImmediately: false } };

    const { status } = (await rpc('SendMessage', params)).result.task;

    expect(status).to.nested.include({ state: 'TASK_STATE_FAILED', 'message.parts[0].text': 'no such file' });
  });

  it('a task waits for its approval, works, and is cancelled', async () => {
    const { id, status } = await send('risky', { metadata: { skill: 'hang', approval: 'person' } });
    expect(status?.state).to.equal(TaskState.TASK_STATE_INPUT_REQUIRED);
    await post(`/v1/tasks/${id}/gates/approval`, { open: true });
    await reach(id, TaskState.TASK_STATE_WORKING);

    await cancel(id);

    await reach(id, TaskState.TASK_STATE_CANCELED);
  });

  it('lists its own tasks in pages, the newest first, and knows no others', async () => {
    await client.tasks.submit({ id: 'plain', type: 'other', correlation: 'pages' });
    const ids: string[] = [];
    for (const name of ['p1', 'p2', 'p3']) ids.unshift((await send(name, { contextId: 'pages', metadata: { skill: 'absent' } })).id);

    const first = await list({ contextId: 'pages', pageSize: 2 });
    const second = await list({ status: 'TASK_STATE_SUBMITTED', pageToken: first.nextPageToken });

    expect([...first.tasks, ...second.tasks].map(({ id }) => id)).to.deep.equal(ids);
    expect([first.totalSize, second.totalSize, second.nextPageToken]).to.deep.equal([3, 3, '']);
    expect((await list({ statusTimestampAfter: '2999-01-01T00:00:00Z' })).totalSize).to.equal(0);
    for (const call of [get, cancel]) expect(await errorOf(call('plain'))).to.be.instanceOf(TaskNotFoundError);
  });

  it('each method needs the scope of its route, and a token of a swarm stays within it', async () => {
    const reader = await tokenWith({ scopes: ['read'] });
    const red = await tokenWith({ scopes: ['submit'], swarm: 'red' });
    const ours = await send('same', {}, red);
    const theirs = await send('same', {});

    expect(await client.tasks.get(ours.id)).to.include({ type: 'a2a', swarm: 'red' });
    expect(await get(theirs.id, reader)).to.include({ id: theirs.id });
    expect(String(await errorOf(send('no', {}, 'qt_wrong')))).to.include('401');
    const refused = [send('no', {}, reader), cancel(ours.id, reader), get(ours.id, red), list({}, red), cancel(theirs.id, red)];
    for (const error of await Promise.all(refused.map(errorOf))) expect(String(error)).to.include('403');
    expect((await cancel(ours.id, red)).status?.state).to.equal(TaskState.TASK_STATE_CANCELED);
  });

  it('takes a field that is null for absent', async () => {
    const message = { ...messageOf('nulls', {}), contextId: null, metadata: null };

    const answer = await rpc('SendMessage', { message, configuration: { taskPushNotificationConfig: null } });

    expect(answer).to.have.nested.property('result.task.id');
  });

  it('needs no token on a node that asks for none', async () => {
    const open = await local.serve({});
    const other = await new ClientFactory().createFromUrl(`http://127.0.0.1:${open.port}`);

    const card = await other.getAgentCard();
    const task = await other.sendMessage(SendMessageRequest.fromJSON({ message: messageOf('open') }));
    await open.stop();

    expect(card.securitySchemes ?? {}).to.deep.equal({});
    expect(task).to.nested.include({ 'status.state': TaskState.TASK_STATE_SUBMITTED });
  });

  it('answers what it does not serve with the errors of the specification', async () => {
    const answers = await Promise.all([
      post('/a2a', '{'),
      post('/a2a', [{ jsonrpc: '2.0', id: 1, method: 'ListTasks' }]),
      rpc('message/send', {}),
      rpc('SendMessage', { message: messageOf('empty', { parts: [{}] }) }),
      rpc('SendMessage', { message: messageOf('large', { parts: [{ text: 'x'.repeat(300_000) }] }) }),
      rpc('SendMessage', { message: messageOf('more', { taskId: 'unknown' }) }),
      rpc('CreateTaskPushNotificationConfig', {}),
      rpc('SendStreamingMessage', {}),
      rpc('ListTasks', {}, {}),
    ]);

    expect(answers.map(({ error }) => error.code)).to.deep.equal([
      -32_700, -32_600, -32_601, -32_602, -32_602, -32_001, -32_003, -32_004, -32_009,
    ]);
  });
});

describe('api: A2A without agents', () => {
  it('has a skill on its card, which any agent can take', async () => {
    const local = await localNode();
    try {
      const card = (await (await fetch(`${local.base}/.well-known/agent-card.json`)).json()) as { skills: { id: string }[] };
      const message = { messageId: 'm', role: 'ROLE_USER', parts: [{ text: 'hello' }], metadata: { skill: card.skills[0]?.id } };
      const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'SendMessage', params: { message } });
      await fetch(`${local.base}/a2a`, { method: 'POST', headers: { 'a2a-version': '1.0' }, body });

      expect(card.skills).to.have.length(1);
      expect(await (await fetch(`${local.base}/v1/tasks`)).json()).to.deep.nested.include({ 'items[0].requires': [] });
    } finally {
      await local.stop();
    }
  });
});
