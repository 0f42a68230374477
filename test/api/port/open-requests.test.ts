import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { PassThrough } from 'node:stream';
import { expect } from 'chai';
import { OpenRequests } from '../../../src/api/port/open-requests.ts';

/** A request whose body arrives piece by piece. */
function arriving(open: OpenRequests, ip: string): { send(bytes: number): boolean; close(): void } {
  const body = new PassThrough();
  const raw = new EventEmitter() as ServerResponse;
  let isRefused = false;
  body.on('error', () => (isRefused = true));
  open.receive(ip, { raw }, body);
  const send = (bytes: number): boolean => {
    body.emit('data', Buffer.alloc(bytes));
    return !isRefused;
  };
  return { send, close: () => Object.assign(raw, { destroyed: true }).emit('close') };
}

describe('api: open requests', () => {
  it('count a small body that arrives byte by byte', () => {
    const request = arriving(new OpenRequests(1_000_000), 'a');

    expect(Array.from({ length: 8000 }, () => request.send(1)).indexOf(false)).to.be.within(2000, 3000);
  });

  it('refuse large bodies beyond the share of an address, and never small ones', () => {
    const open = new OpenRequests(1_000_000);
    const first = arriving(open, 'a');

    expect(first.send(400_000)).to.equal(true);
    expect(arriving(open, 'a').send(400_000)).to.equal(false);
    expect(arriving(open, 'b').send(200_000)).to.equal(true);
    expect(arriving(open, 'a').send(5000)).to.equal(true);
    first.close();
    expect(arriving(open, 'a').send(300_000)).to.equal(true);
  });

  it('hold no room for what arrives of a body after the answer', () => {
    const open = new OpenRequests(1_000_000);
    const refused = arriving(open, 'a');

    refused.close();
    refused.send(400_000);

    expect(arriving(open, 'a').send(400_000)).to.equal(true);
  });

  it('count the memory of a body that arrives in thousands of pieces', () => {
    const tiny = arriving(new OpenRequests(1_000_000), 'a');
    let pieces = 0;

    while (tiny.send(1) && pieces < 10_000) pieces++;

    expect(pieces).to.be.lessThan(5000);
  });

  it('hold no room for the answer to a client that has left', () => {
    const open = new OpenRequests(1_000_000);
    const raw = Object.assign(new EventEmitter(), { destroyed: true }) as ServerResponse;

    for (let i = 0; i < 10; i++) open.answer('a', { raw }, 400_000);

    expect(arriving(open, 'a').send(400_000)).to.equal(true);
  });

  describe('that arrive together', () => {
    const request = (isGone = false) => ({ socket: { destroyed: isGone } }) as IncomingMessage;
    let turn = 0;
    let next: NodeJS.Immediate;

    before(() => {
      next = setImmediate(function count() {
        turn++;
        next = setImmediate(count);
      });
    });

    after(() => clearImmediate(next));

    it('run in turns of their own if they take long', async () => {
      let nowMs = 0;
      const open = new OpenRequests(0, { monotonicMs: () => nowMs });
      const run = async (): Promise<number> => {
        await open.turn('a', request());
        nowMs += 100;
        return turn;
      };

      const turns = await Promise.all(Array.from({ length: 10 }, run));

      expect(new Set(turns).size).to.equal(10);
    });

    for (const [connections, accepted] of [
      [5, 5],
      [100, 21],
    ] as const)
      it(`wait until ${accepted} of ${connections} new connections are accepted`, async () => {
        let nowMs = 0;
        const open = new OpenRequests(0, { monotonicMs: () => nowMs });
        const served = open.turn('a', request()).then(() => nowMs);

        while (nowMs < connections) {
          nowMs++;
          open.onConnection();
          await new Promise(setImmediate);
        }

        expect(await served).to.equal(accepted);
      });

    it('share a turn if they are quick', async () => {
      const open = new OpenRequests(0, { monotonicMs: () => 0 });

      const turns = await Promise.all(Array.from({ length: 10 }, () => open.turn('a', request()).then(() => turn)));

      expect(new Set(turns).size).to.equal(1);
    });

    it('have their turn in the order in which they came', async () => {
      let nowMs = 0;
      const open = new OpenRequests(0, { monotonicMs: () => nowMs });
      const served: string[] = [];
      const keepBusy = async (): Promise<void> => {
        for (let i = 0; i < 10; i++) {
          if (!open.hasTime()) await open.turn('a', request());
          nowMs += 100;
          served.push('later');
        }
      };

      const first = open.turn('a', request()).then(() => served.push('first'));
      await Promise.all([first, keepBusy(), keepBusy()]);

      expect(served.slice(0, 2)).to.deep.equal(['later', 'first']);
    });

    it('wait for one request of each other queue, not for all', async () => {
      let nowMs = 0;
      const open = new OpenRequests(0, { monotonicMs: () => nowMs });
      const served: string[] = [];
      const run = async (queue: string): Promise<void> => {
        await open.turn(queue, request());
        nowMs += 100;
        served.push(queue);
      };

      await Promise.all(['many', 'many', 'many', 'many', 'one', 'another'].map(run));

      expect(served).to.deep.equal(['many', 'one', 'another', 'many', 'many', 'many']);
    });

    it('are forgotten if the client leaves before their turn', async () => {
      const error = await new OpenRequests().turn('a', request(true)).catch((thrown: unknown) => thrown);

      expect(error).to.have.property('code', 'aborted');
    });
  });
});
