import { expect } from 'chai';
import { hearingOf, leadersOf, momentOf } from '../../../sim/picture/moment.ts';
import type { Recording } from '../../../sim/picture/recording.ts';
import { storyOf } from '../../../sim/picture/story.ts';

const events: readonly (readonly [second: number, node: number, kind: string, x?: number])[] = [
  [0, 0, 'start'],
  [0, 1, 'start'],
  [0, 2, 'start'],
  [1, 0, 'leader', 1],
  [2, 0, 'cut', 1],
  [3, 1, 'leader', 2],
  [4, 2, 'crash'],
  [5, 0, 'heal'],
  [5, 0, 'term', 2],
];
const recording: Recording = {
  title: '',
  seed: 1,
  scenario: 'x',
  verdict: 'ok',
  nodes: ['n1', 'n2', 'n3'],
  endUs: 6e6,
  facts: [],
  marks: events.map(([second, node, kind, x = 0]) => ({ atUs: second * 1e6, node, kind, x, y: 0 })),
};

describe('sim: a moment of a run', () => {
  it('has the links that work then, each way by itself', () => {
    const heard = (second: number): string[] => hearingOf(momentOf(recording, second * 1e6)).map(({ hears }) => hears.join(' '));

    expect(heard(2)).to.deep.equal(['n1 n2 n3', 'n2 n3', 'n1 n2 n3']);
    expect(heard(5)).to.deep.equal(['n1 n2', 'n1 n2', '']);
  });

  it('names a leader that has not heard of the next', () => {
    expect([0, 3, 5].map((second) => leadersOf(momentOf(recording, second * 1e6)))).to.deep.equal([
      'There is no leader',
      'n2 leads term 2; n1 still claims term 1',
      'n2 leads term 2',
    ]);
  });

  it('belongs to a story of faults and leaders', () => {
    expect(storyOf(recording).map(({ words }) => words)).to.deep.equal([
      'the nodes start',
      'n1 leads term 1',
      'some links are cut',
      'n2 leads term 2',
      'n3 crashes',
      'all links work again',
    ]);
  });
});
