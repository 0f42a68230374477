import { expect } from 'chai';
import { ChunkWindow } from '../../src/raft/chunk-window.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import { n1 } from '../support/raft/network.ts';

const bytes = 256 * 1024;
const mebibyte = 1024 * 1024;
const snapshot = { index: 1, term: 1, configuration: configurationOf([n1]), chain: new Uint8Array(32) };

interface Flight {
  readonly chunk: number;
  readonly arrives: number;
}

/** A member at the other end of a link. A tick has 20 ms. */
class Link {
  readonly window = new ChunkWindow(snapshot, { electionTicks: 50, maxInflightBytes: 4 * mebibyte });
  readonly sent: number[] = [];
  /** Most ticks that a heartbeat would have waited behind chunks, since `settle`. */
  longestWait = 0;
  wanted = 0;
  lose: (chunk: number) => boolean = () => false;
  readonly #roundTrip: number;
  readonly #bytesPerTick: number;
  #tick = 0;
  #free = 0;
  #flights: Flight[] = [];
  #answers: Flight[] = [];

  constructor(roundTripMs: number, mbit: number) {
    this.#roundTrip = roundTripMs / 20;
    this.#bytesPerTick = (mbit * 1_000_000) / 8 / 50;
  }

  run(ticks: number): void {
    for (const end = this.#tick + ticks; this.#tick < end; this.#tick++) {
      for (const { chunk } of this.#due(this.#flights)) {
        if (chunk === this.wanted) this.wanted++;
        this.#answers.push({ chunk: this.wanted, arrives: this.#tick + this.#roundTrip / 2 });
      }
      for (const { chunk } of this.#due(this.#answers)) this.window.onWanted(chunk);
      if (this.window.tick()) this.window.goBack();
      for (let chunk = this.window.take(); chunk !== undefined; chunk = this.window.take()) this.#send(chunk);
      this.longestWait = Math.max(this.longestWait, this.#free - this.#tick);
    }
  }

  #send(chunk: number): void {
    this.sent.push(chunk);
    this.window.onSent(chunk, { bytes, chunks: 100_000 });
    this.#free = Math.max(this.#free, this.#tick) + bytes / this.#bytesPerTick;
    if (!this.lose(chunk)) this.#flights.push({ chunk, arrives: this.#free + this.#roundTrip / 2 });
  }

  #due(flights: Flight[]): readonly Flight[] {
    const due = flights.findIndex(({ arrives }) => arrives > this.#tick);
    return flights.splice(0, due === -1 ? flights.length : due);
  }
}

describe('raft: chunks in flight', () => {
  it('are 4 MiB on a long link', () => {
    const link = new Link(300, 1000);
    link.run(200);
    const before = link.wanted;

    link.run(50);

    expect((link.wanted - before) * bytes).to.be.within(11 * mebibyte, 14 * mebibyte);
  });

  it('are more than 8 in each round trip of 80 ms', () => {
    const link = new Link(80, 1000);
    link.run(50);
    const before = link.wanted;

    link.run(10 * 4);

    expect((link.wanted - before) / 10).to.be.above(8);
  });

  it('fill a slow link, and let heartbeats through', () => {
    for (const roundTripMs of [20, 100, 300]) {
      const link = new Link(roundTripMs, 30);
      link.run(200);
      const before = link.wanted;
      link.longestWait = 0;

      link.run(500);

      expect((link.wanted - before) * bytes, 'bytes in 10 s').to.be.above(0.9 * 37_500_000);
      expect(link.longestWait * 20, 'ms').to.be.below(600);
    }
  });

  it('are sent again once, from the lost one on', () => {
    const link = new Link(300, 1000);
    link.run(200);
    const lost = link.sent.length;
    let isLost = false;
    link.lose = (chunk) => {
      const isFirst = chunk === lost && !isLost;
      isLost ||= isFirst;
      return isFirst;
    };

    link.run(200);

    expect(link.sent.filter((chunk) => chunk === lost)).to.have.length(2);
    expect(link.sent.length - new Set(link.sent).size).to.be.within(1, 17);
    expect(link.wanted).to.be.above(lost + 50);
  });

  it('go on after a connection was lost with all that was in flight', () => {
    const link = new Link(300, 1000);
    link.run(200);
    link.lose = () => true;
    link.run(100);
    const { wanted } = link;
    link.lose = () => false;

    link.run(200);

    expect(link.wanted).to.be.above(wanted + 50);
  });

  it('begin again for a member that has forgotten those before', () => {
    const link = new Link(300, 1000);
    link.run(200);

    link.wanted = 0;
    link.run(200);

    expect(link.wanted).to.be.above(50);
  });
});

describe('raft: the window of chunks, step by step', () => {
  const open = (): ChunkWindow => new ChunkWindow(snapshot, { electionTicks: 4, maxInflightBytes: 1000 });

  /** Sends all chunks that have room, of one byte each. */
  function fill(window: ChunkWindow, chunks = 100): number[] {
    const sent: number[] = [];
    for (let chunk = window.take(); chunk !== undefined; chunk = window.take()) {
      window.onSent(chunk, { bytes: 1, chunks });
      sent.push(chunk);
    }
    return sent;
  }
  const answer = (window: ChunkWindow, wanted: number): string => {
    window.onWanted(wanted);
    return fill(window).join();
  };
  function ticksToLoss(window: ChunkWindow): number {
    let ticks = 1;
    while (!window.tick()) ticks++;
    return ticks;
  }

  it('doubles while answers come in the tick of their chunks, and has one chunk again after a loss', () => {
    const window = open();
    fill(window);

    expect([1, 2, 4, 4, 5].map((wanted) => answer(window, wanted))).to.deep.equal(['1', '2,3', '4,5,6,7', '4', '5']);
  });

  it('goes back once for repeated requests, and again after an acknowledgement or for another chunk', () => {
    const window = open();
    fill(window);

    expect([0, 0, 1, 1, 1, 0].map((wanted) => answer(window, wanted))).to.deep.equal(['0', '', '1', '1', '', '0']);
  });

  it('counts no chunk as sent that the member has stopped wanting during its read', () => {
    const window = open();
    window.take();
    window.onWanted(3);

    window.onSent(0, { bytes: 1, chunks: 100 });

    expect(fill(window)).to.deep.equal([3]);
  });

  it('starts over for a member that asks for the chunk after the last', () => {
    const window = open();
    fill(window, 1);

    expect(answer(window, 1)).to.equal('0');
  });

  it('suspects a loss one timeout after its last event, without the time of a read', () => {
    const window = open();
    expect(ticksToLoss(window)).to.equal(4);

    for (const event of [() => fill(window), () => window.onWanted(1), () => window.goBack()]) {
      event();
      expect(ticksToLoss(window)).to.equal(4);
    }
    window.goBack();
    window.take();
    expect([1, 2, 3, 4].some(() => window.tick())).to.equal(false);
  });
});
