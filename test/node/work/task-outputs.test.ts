import { expect } from 'chai';
import { AttemptUpdates } from '../../../src/client/worker/attempt-updates.ts';
import { type NodeId, nodeId, taskId } from '../../../src/core/ids.ts';
import { OutputKeeper, type WrittenOutput } from '../../../src/node/work/output-keeper.ts';
import { TaskOutputs } from '../../../src/node/work/task-outputs.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { AttemptOutput } from '../../../src/wire/attempt-output.ts';
import { textOfPiece } from '../../../src/wire/output.ts';

const ids = ['n1', 'n2', 'n3'].map(nodeId);
const kibibyte = 1024;

type Node = TaskOutputs & { write(fence: number, output: WrittenOutput): void };

/** Three nodes whose frames arrive at once, except at those that are deaf. */
function network(deaf: readonly NodeId[] = []) {
  const timers: (() => void)[] = [];
  const clock = { nowMs: 0, monotonicMs: (): number => clock.nowMs, unixMs: () => 0 };
  const nodeAt = (self: NodeId): Node => {
    const state = new ClusterState();
    const own = new OutputKeeper({ state: () => state, propose: () => {}, clock });
    const outputs = new TaskOutputs({
      own,
      clusterTag: 7,
      heard: () => ids.filter((id) => id !== self),
      send: (to, frame) => (deaf.includes(to) ? undefined : [a, b, c][ids.indexOf(to)]?.onFrame(self, frame)),
      clock,
      timers: {
        after(_ms, job) {
          let isCancelled = false;
          timers.push(() => isCancelled || job());
          return () => void (isCancelled = true);
        },
      },
    });
    return Object.assign(outputs, { write: own.write.bind(own, taskId('t')) });
  };
  const a = nodeAt(nodeId('n1'));
  const b = nodeAt(nodeId('n2'));
  const c = nodeAt(nodeId('n3'));
  return { a, b, c, timers, clock };
}

function read(node: TaskOutputs, fence: number, from = 0, by?: string): readonly unknown[] {
  const found: unknown[] = [];
  node.read(
    fence,
    from,
    (answer) => {
      const output = new AttemptOutput();
      for (const piece of answer.ok ? answer.value : []) output.add(piece);
      const joined = output.pieceFrom(from);
      found.push(...(answer.ok ? [joined.offset, textOfPiece(joined)] : [answer.failure.code]));
    },
    by,
  );
  return found;
}

describe('node: output of tasks', () => {
  it('is read at any node, joined from all that got some, and a repeat counts once', () => {
    const { a, b, c } = network();

    a.write(1, { offset: 0, text: 'eins ' });
    a.write(1, { offset: 0, text: 'eins zwö' });
    a.write(1, { text: 'lf ' });
    b.write(1, { offset: 12, text: 'drei' });
    b.write(2, { text: 'of another attempt' });

    expect(read(c, 1)).to.deep.equal([0, 'eins zwölf drei']);
    expect(read(a, 1, 5)).to.deep.equal([5, 'zwölf drei']);
  });

  it('comes in pieces if it has a gap', () => {
    const { a, b } = network();

    a.write(2, { offset: 0, text: 'early' });
    a.write(2, { offset: 100, text: 'late' });

    expect([read(b, 2), read(b, 2, 5)]).to.deep.equal([
      [0, 'early'],
      [100, 'late'],
    ]);
  });

  it('makes room by dropping what was written longest ago @slow', () => {
    const { a } = network();
    const text = 'x'.repeat(64 * kibibyte);

    for (let fence = 1; fence <= 512; fence++) {
      a.write(fence, { text });
      a.write(1, { text: '.' });
    }

    expect([1, 2, 512].map((fence) => String(read(a, fence)[1]).length / kibibyte)).to.deep.equal([64, 0, 64]);
  });

  it('is answered without a silent node when the time is up, for 256 reads at a time', () => {
    const { a, b, timers } = network([nodeId('n3')]);
    b.write(1, { text: 'here' });

    const reads = Array.from({ length: 257 }, () => read(a, 1));
    const before = reads.flat();
    timers[0]?.();

    expect(before).to.deep.equal(['overloaded']);
    expect(reads[0]).to.deep.equal([0, 'here']);
  });

  it('is read by a token while another has all the reads that it may', () => {
    const { a, b, timers } = network([nodeId('n3')]);
    b.write(1, { text: 'here' });

    const refused = Array.from({ length: 600 }, () => read(a, 1, 0, 'flood')).flat();
    const other = read(a, 1, 0, 'shop');
    for (const job of timers) job();

    expect(refused).to.have.length(600 - 256);
    expect(other).to.deep.equal([0, 'here']);
    expect(read(a, 1, 0, 'flood')).to.deep.equal([]);
  });

  it('is whole for a token while another reads more than a node answers in a second', () => {
    const { a, b } = network();
    const text = 'x'.repeat(64 * kibibyte);
    b.write(1, { text });
    b.write(2, { text: 'here' });

    for (let i = 0; i < 200; i++) read(a, 1, 0, 'flood');

    expect(read(a, 2, 0, 'shop')).to.deep.equal([0, 'here']);
  });

  it("is whole, but later, beyond a token's share of a second", () => {
    const { a, b, timers, clock } = network();
    b.write(1, { text: 'x'.repeat(64 * kibibyte) });

    const reads = Array.from({ length: 200 }, () => read(a, 1, 0, 'flood'));
    for (let second = 0; second < 3; second++) {
      clock.nowMs += 1000;
      for (const job of timers.splice(0)) job();
    }

    expect(reads.map(([, text]) => String(text).length)).to.deep.equal(reads.map(() => 64 * kibibyte));
  });

  it('is sent by a worker until the cluster has taken it', () => {
    const news = new AttemptUpdates();

    news.write('ä');
    news.tell();
    news.write('b');
    const second = news.tell();
    news.write('c');
    second.onTaken();

    expect(second.output).to.deep.equal({ offset: 0, text: 'äb' });
    expect([news.isFresh, news.tell().output]).to.deep.equal([true, { offset: 3, text: 'c' }]);
    news.tell().onTaken();
    expect([news.isFresh, news.tell().output]).to.deep.equal([false, undefined]);
  });
});
