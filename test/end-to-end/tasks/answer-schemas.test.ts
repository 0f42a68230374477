import { once } from 'node:events';
import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient, type TaskSubmission } from '../../../src/index.ts';
import { joinAs, modernAt } from '../../support/api/mcp-clients.ts';
import { post } from '../../support/polling.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';
import { startPython } from '../../support/processes/python.ts';

const answerSchema = { type: 'object', properties: { score: { type: 'integer' } }, required: ['score'] };
const misfit = "the result was rejected: the answer doesn't fit the task's schema: the answer must be object";

describe('end to end: the result of any worker must fit the schema of its task', () => {
  let cluster: ProcessCluster;
  let client: QuorateClient;
  let follower: string;

  before(async () => {
    cluster = await ProcessCluster.up(3, ...steady);
    follower = cluster.endpoints[(await cluster.leader()) % 3] ?? '';
    client = createClient({ endpoints: [follower] });
  });

  after(async () => {
    client.close();
    await cluster.down();
  });

  /** Runs a batch with a row for each payload, and returns each row's result or error. */
  async function endsOf(type: string, payloads: readonly unknown[], more: Partial<TaskSubmission> = {}): Promise<readonly unknown[]> {
    await client.batches.submit(type, { type, answerSchema, ...more }, payloads);
    await client.batches.wait(type);
    return await Array.fromAsync(client.batches.results(type), ({ state, result, error }) => [state, result ?? error]);
  }

  async function withEcho<Value>(type: string, work: () => Promise<Value>): Promise<Value> {
    const worker = createWorker({ client, agent: { id: type, capabilities: [], concurrency: 16 } });
    worker.onTask(type, async ({ payload }) => payload);
    await worker.start();
    return await work().finally(() => worker.drain());
  }

  it('in TypeScript, also among results that are sent together', async () => {
    const payloads = Array.from({ length: 40 }, (_, score) => (score % 10 === 5 ? 'banana' : { score }));

    const ends = await withEcho('typescript', () => endsOf('typescript', payloads));

    expect(ends).to.deep.equal(payloads.map((payload) => (payload === 'banana' ? ['dead', misfit] : ['succeeded', payload])));
  });

  it('in Python', async () => {
    const program = 'from quorate import Worker\nworker = Worker()\nworker.on("python")(lambda task, ctx: task.payload)\nworker.run()';
    const worker = startPython(program, { QUORATE_ENDPOINTS: follower });

    const ends = await endsOf('python', ['banana', { score: 3 }]);
    worker.kill();
    await once(worker, 'exit');

    expect(ends).to.deep.equal([
      ['dead', misfit],
      ['succeeded', { score: 3 }],
    ]);
  });

  it('by MCP, where the result may be JSON as text', async () => {
    const mcp = await modernAt(follower);
    const use = await joinAs(mcp, 'assistant', { capabilities: ['judge'] });
    const ends = endsOf('mcp', [1, 2], { requires: ['judge'] });

    const causes = [];
    for (const result of ['banana', '{"score": 3}']) {
      const { work } = await use('take_work', { waitSeconds: 20 });
      causes.push((await use('finish', { work: work?.id, outcome: 'done', result })).cause);
    }
    await mcp.close();

    expect(causes[0]).to.include("is now dead, because the answer doesn't fit");
    expect(await ends).to.deep.equal([
      ['dead', misfit],
      ['succeeded', { score: 3 }],
    ]);
  });

  it('over HTTP, where the holder may correct it', async () => {
    const { id } = await client.tasks.submit({ type: 'http', answerSchema });
    const { generation } = await client.agents.register({ id: 'by-hand', capabilities: ['quorate.fields'] });
    const [claimed] = await client.agents.claim('by-hand', generation, { types: ['http'], waitMs: 20_000 });
    const complete = (result: unknown) => post(`${follower}/v1/tasks/${id}/complete`, { fence: claimed?.fence, result });

    expect(await complete({ score: 'high' })).to.include({ status: 400, code: 'invalid_argument' });
    expect(await complete({ score: 3 })).to.include({ state: 'succeeded' });
  });

  it('ends a task as dead if its schema is not valid, or takes too long', async () => {
    const slow = { type: 'string', pattern: String.raw`^(?=\w)(\w+\s?)+$` };
    const errorWith = async (schema: TaskSubmission['answerSchema']) => {
      const { id } = await client.tasks.submit({ type: 'hard', answerSchema: schema, payload: `${'word '.repeat(40)}.` });
      return (await client.tasks.result(id)).error;
    };

    const errors = await withEcho('hard', () => Promise.all([errorWith({ tpye: 'string' }), errorWith(slow)]));

    expect(errors[0]).to.include('unknown keyword: "tpye"');
    expect(errors[1]).to.include('takes over 250 ms');
  });
});
