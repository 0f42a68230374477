import { expect } from 'chai';
import { simulate } from '../../../sim/testing/index.ts';
import { createWorker } from '../../../src/client/index.ts';

describe('client: the heir of a seat, in a simulated cluster @slow', () => {
  it('holds it after the lost holder has given it up, and one trip after the commit', () =>
    simulate({ seeds: 2, faults: ['network delay 20..20ms'], pictures: false }, async ({ client, program, fault, until, run, now }) => {
      const told: { readonly what: string; readonly atMs: number }[] = [];
      for (const id of ['first', 'heir']) {
        program(id, (own) =>
          createWorker({ client: own, agent: { id, capabilities: [], group: 'db', ttlMs: 2000 } })
            .onSeat(({ isHolder }) => told.push({ what: `${id} ${isHolder}`, atMs: now() }))
            .start(),
        );
        await run('1 s');
      }

      fault('for 10s disconnect first');
      for await (const event of client.events({ kinds: ['seat'] })) if (event.kind === 'seat' && event.holder === 'heir') break;
      const watchedMs = now();
      await until(() => told.length === 4);

      expect(told.map(({ what }) => what)).to.deep.equal(['first true', 'heir false', 'first false', 'heir true']);
      // A heartbeat would take a round trip between the nodes.
      expect(told.at(-1)?.atMs).to.be.below(watchedMs + 20);
    }));

  it('is the warm member that stays, if a swarm of many warm ones drains', () =>
    simulate({ seeds: 1, faults: ['network delay 20..20ms'], pictures: false }, async ({ client }) => {
      for (const id of ['old-1', 'old-2', 'old-3', 'old-4', 'old-5', 'old-6', 'cold', 'warm']) {
        const swarms = id.startsWith('old') ? ['old'] : [];
        const { generation } = await client.agents.register({ id, capabilities: [], swarms, group: 'db', ttlMs: 30_000 });
        await client.agents.heartbeat(id, generation, { seq: id === 'cold' ? 0 : 9 });
      }

      await client.swarms.drain('old');

      expect((await client.groups.get('db')).holder).to.equal('warm');
    }));
});
