import { expect } from 'chai';
import { ChunkWindow } from '../../src/raft/chunk-window.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import { n1 } from './network.ts';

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
