import { expect } from 'chai';
import { drawBallots } from '../../../sim/picture/ballots.ts';
import { drawMatrix } from '../../../sim/picture/matrix.ts';
import { livesOf } from '../../../sim/picture/seen-lives.ts';
import { partitionsOf, spansOf } from '../../../sim/picture/spans.ts';
import { drawOwnSplit, type SplitRecord } from '../../../sim/picture/split.ts';
import { drawLeaders, drawWork } from '../../../sim/picture/timeline.ts';

/** The first node loses the third, which has led, and follows the second. */
function seenBy([a = '', b = '', c = '']: readonly string[], sinceMs = 1000) {
  const happenings = [
    { kind: 'edge', atMs: 2000, node: a, peer: c, heard: false },
    { kind: 'leader', atMs: 3000, node: a, leader: b, term: 2 },
    { kind: 'edge', atMs: 5000, node: a, peer: c, heard: true },
  ];
  const split: SplitRecord = {
    id: c,
    startMs: 2000,
    detectedMs: 300,
    endMs: 5500,
    class: 'node-loss',
    sides: [[a, b], [c]],
    happenings,
    report: null,
  };
  const seen = {
    own: a,
    nodes: [a, b, c],
    terms: new Map([[1, { atMs: 1000, leader: c }]]),
    splits: [split],
    sinceMs,
    outages: new Map([[7000, 8000]]),
  };
  return { split, lives: livesOf(seen, 0, 9000) };
}

const window = { fromMs: 1000, toMs: 9000, width: 800, time: String };

describe('sim: pictures of real nodes', () => {
  it('shows a node that is not heard as silent, and no longer as the leader', () => {
    const { marks, endUs } = seenBy(['a', 'b', 'c']).lives;
    const life = (node: number): string[] =>
      spansOf(marks, node, endUs).map(({ fromUs, state, term }) => `${fromUs / 1e6} ${state} ${term}`);

    expect(life(1)).to.deep.equal(['0 up 1', '2 leader 2', '6 unknown 2', '7 leader 2']);
    expect(life(2)).to.deep.equal(['0 leader 1', '1 silent 1', '4 up 2', '6 unknown 2', '7 up 2']);
    expect(partitionsOf(marks, 3, endUs).map(({ groups }) => groups)).to.deep.equal([[[0, 1], [2]]]);
  });

  it("knows nothing of the time before the node's start, although the log names its leaders", () => {
    const { marks, endUs } = seenBy(['a', 'b', 'c'], 1500).lives;

    expect([0, 1, 2].map((node) => spansOf(marks, node, endUs)[0])).to.deep.equal(
      Array.from({ length: 3 }, () => ({ fromUs: 0, toUs: 500_000, state: 'unknown', term: 0 })),
    );
  });

  it('tells a lost link from a row that is too old', () => {
    const rows = [
      { node: 'a', fresh: true, hears: [], term: 1 },
      { node: 'b', fresh: false, hears: ['a'], term: 1 },
    ];

    expect(drawMatrix(rows, 400).match(/m-(hears|deaf|unknown)/g)).to.deep.equal(['m-deaf', 'm-unknown']);
  });

  it('draws attempts that overlap side by side, and few bars for thousands of quick ones', () => {
    const bar = (fromMs: number, toMs: number) => ({ task: 't', fromMs, toMs, outcome: 'success' }) as const;
    const tops = (bars: ReturnType<typeof bar>[]) =>
      drawWork([{ name: 'a', bars }], window).match(/(?<=w-success" x="[\d.]+" y=")\d+/g) ?? [];

    expect(tops([bar(2000, 4000), bar(3000, 5000), bar(4000, 6000)])).to.deep.equal(['8', '28', '8']);
    expect(tops(Array.from({ length: 8000 }, (_, i) => bar(1000 + i, 1001 + i))).length).to.be.within(300, 800);
  });

  it('makes no markup of any name', () => {
    const names = ['<i x="', '"/><i>', "'><i>"];
    const [first = '', second = ''] = names;
    const { split, lives } = seenBy(names);
    const pictures = [
      drawMatrix(
        names.map((node) => ({ node, fresh: true, hears: [first], leader: second, term: 1 })),
        400,
      ),
      drawBallots({ n: 3, minSupport: 2, options: names, ballots: [{ node: first, choice: second }] }, 400),
      drawLeaders(lives, window),
      drawWork(
        names.map((name) => ({ name, bars: [{ task: name, fromMs: 2000, toMs: 8000, outcome: 'running' }] })),
        window,
      ),
      drawOwnSplit(split, first, names, 9000, 800),
    ];

    for (const picture of pictures) expect(picture).to.include('&lt;i').and.not.include('<i');
  });
});
