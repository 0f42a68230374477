import { expect } from 'chai';
import type { NodeId } from '../../../src/core/ids.ts';
import { Flaw } from '../../../src/state/field.ts';
import { decodeEntry, encodeEntry } from '../../../src/wire/commands.ts';
import { inSession, Node, other, put, third } from './piped-node.ts';

/** A leader whose followers forward writes of 100 bytes, each with its node's name as the key. */
class SharedLeader {
  readonly node = Node.opened();
  readonly #session = this.node.openForClient();

  /** Returns how many the leader has taken. */
  forward(from: NodeId, count: number): number {
    const bytes = inSession(this.#session, put(from, 'x'.repeat(100)));
    let taken = 0;
    while (taken < count && this.node.pipeline.takeForwarded(from, bytes)) taken++;
    return taken;
  }

  /** Commits one round, which takes a fixed time and some for each command. Returns how many each node had in it. */
  round(fixedMs: number, commandMs: number): { readonly other: number; readonly third: number } {
    const { node } = this;
    node.turn();
    const commands = node.log.flatMap((entry) => decodeEntry(entry)?.commands ?? []);
    const keys = commands.map((sent) => (sent instanceof Flaw || sent.command.op !== 'PutKey' ? undefined : sent.command.key));
    node.apply();
    node.nowMs += Math.round(fixedMs + commandMs * keys.length);
    const countOf = (from: NodeId) => keys.filter((key) => key === from).length;
    return { other: countOf(other), third: countOf(third) };
  }

  /** Rounds in which the third node has one write, and the other node more than enough. Returns the other's counts. */
  contend(rounds: number, fixedMs: number, commandMs: number): readonly number[] {
    return Array.from({ length: rounds }, () => {
      this.forward(third, 1);
      this.forward(other, 1000);
      return this.round(fixedMs, commandMs).other;
    });
  }
}

const meanOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value) / values.length;

describe("replica: the nodes' shares of the log", () => {
  it('a node that writes alone is not held back, however slow the cluster is', () => {
    const leader = new SharedLeader();
    leader.round(1000, 0);

    const counts = [1, 2, 3].map(() => (leader.forward(other, 1000), leader.round(20, 1).other));

    expect(counts).to.deep.equal([1000, 1000, 1000]);
  });

  it('nor are nodes that all write much', () => {
    const leader = new SharedLeader();
    leader.round(1000, 0);
    leader.forward(other, 2000);
    leader.forward(third, 1000);

    expect(leader.round(20, 1)).to.deep.equal({ other: 2000, third: 1000 });
  });

  it("another node's flood costs a single write a small part of its time, and still gets that part", () => {
    const counts = new SharedLeader().contend(400, 20, 0.1).slice(200);

    expect((0.1 * meanOf(counts)) / 20).to.be.within(0.125, 0.4);
  });

  it('in a quick cluster, the busy node has most of the time', () => {
    const counts = new SharedLeader().contend(200, 1, 0.03).slice(100);

    expect(1 + 0.03 * meanOf(counts)).to.be.within(8, 13);
  });

  it('over a long link, where more commands take no longer, the busy node gets its writes through', () => {
    const counts = new SharedLeader().contend(100, 80, 0).slice(50);

    expect(meanOf(counts)).to.be.at.least(900);
  });

  it('a node that is held back adds no write of its own to one that is under way', () => {
    const leader = new SharedLeader();
    leader.contend(5, 20, 1);
    leader.forward(third, 1);
    leader.node.turn();
    const withBusy = leader.node.log.splice(0);
    leader.forward(third, 1);
    leader.node.turn();

    leader.node.apply(withBusy);
    leader.node.turn();
    expect(leader.node.log).to.have.length(1);

    leader.forward(third, 1);
    expect(leader.round(20, 1)).to.deep.equal({ other: 12, third: 2 });
  });

  it('the busy node has the whole log again soon after the last write of the others', () => {
    const leader = new SharedLeader();
    expect(leader.contend(5, 20, 1).at(-1)).to.be.below(20);

    leader.round(500, 0);

    expect(leader.round(20, 1).other).to.be.above(1000);
  });

  it('a leader keeps no more commands of a node than an honest one has on their way @slow', () => {
    const follower = Node.opened();
    follower.role = 'follower';
    const leader = new SharedLeader();
    for (let round = 0; round < 16; round++) {
      for (let n = 0; n < 2 * follower.forwarded.flat().length + 200 && follower.pipeline.size < 12_000; n++)
        follower.submit('', put(other, 'x'.repeat(100)));
      for (const commands of follower.forwarded.splice(0)) follower.apply([encodeEntry(0, commands)]);
      follower.turn();
    }
    const onTheirWay = follower.forwarded.flat().length;

    expect(leader.forward(other, 8000)).to.be.within(onTheirWay - 100, onTheirWay + 100);
    expect(leader.forward(third, 1)).to.equal(1);
  });
});
