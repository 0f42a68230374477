import { expect } from 'chai';
import * as z from 'zod';
import { agentId, taskId } from '../../src/core/ids.ts';
import { json, post, posting } from '../support/polling.ts';
import { registration } from '../support/state/log.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

const pageSchema = z.object({ items: z.array(z.unknown()), cursor: z.string().optional() });

describe('api: answers that would take long', () => {
  let local: LocalNode;
  before(async () => (local = await localNode()));
  after(() => local.stop());

  const register = (agent: string, capabilities: string[]) =>
    local.node.service.submit(registration({ agent: agentId(agent), capabilities, ttlMs: 300_000 }));

  it('hold few tasks whose payloads have many fields', async () => {
    const payload = Object.fromEntries(Array.from({ length: 12_000 }, (_, k) => [`k${k}`, 0]));
    for (let k = 0; k < 6; k++) await post(`${local.base}/v1/tasks`, { type: 'wide', payload });
    const agent = await json(`${local.base}/v1/agents/w`, { ...posting({ capabilities: [], concurrency: 6 }), method: 'PUT' });

    const page = pageSchema.parse(await json(`${local.base}/v1/tasks`));
    const claim = await post(`${local.base}/v1/agents/w/claims`, { generation: agent?.['generation'], max: 6, waitMs: 5000 });

    expect([page.items.length, typeof page.cursor]).to.deep.equal([2, 'string']);
    expect(pageSchema.parse(claim).items).to.have.length(3);

    const holdings = pageSchema.parse(await json(`${local.base}/v1/agents/w/tasks`));
    const rest = pageSchema.parse(await json(`${local.base}/v1/agents/w/tasks?cursor=${holdings.cursor}`));

    expect([holdings.items.length, rest.items.length, rest.cursor]).to.deep.equal([2, 1, undefined]);
  });

  it('hold the first members of baggage that is too long, and none of a single long one', async () => {
    const baggageOf = async (id: string, baggage: string): Promise<unknown> => {
      await json(`${local.base}/v1/tasks`, { ...posting({ id, type: 'b' }), headers: { 'content-type': 'application/json', baggage } });
      return local.node.service.state().tasks.get(taskId(id))?.extras?.baggage;
    };
    const longest = `a=${'x'.repeat(1022)}`;

    expect([await baggageOf('b1', `${longest},b=1`), await baggageOf('b2', `${longest}x,b=1`)]).to.deep.equal([longest, undefined]);
  });

  it('end after 10,000 agents that do not match, and the next page goes on', async () => {
    for (let from = 0; from < 10_000; from += 1000)
      await Promise.all(Array.from({ length: 1000 }, (_, k) => register(`a${from + k}`, ['c', 'd'])));
    await register('z', ['c']);

    const first = pageSchema.parse(await json(`${local.base}/v1/agents?all=c&none=d`));
    const second = pageSchema.parse(await json(`${local.base}/v1/agents?all=c&none=d&cursor=${first.cursor}`));

    expect([first.items.length, second.items.length, second.cursor]).to.deep.equal([0, 1, undefined]);
  });

  it('begin with the first agent that has the one capability of `any`, however many have it', async () => {
    for (let from = 0; from < 11_000; from += 1000)
      await Promise.all(Array.from({ length: 1000 }, (_, k) => register(`g${from + k}`, ['gpu'])));

    expect(pageSchema.parse(await json(`${local.base}/v1/agents?any=gpu&limit=2`)).items).to.have.length(2);
  });
});
