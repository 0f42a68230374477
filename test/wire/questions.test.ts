import { expect } from 'chai';
import { nodeId, taskId } from '../../src/core/ids.ts';
import { linkVersions } from '../../src/core/links.ts';
import { inFrames } from '../../src/replica/outbox.ts';
import { bytesOf } from '../../src/replica/requests/leader-questions.ts';
import { decodeFrame, encodeFrame } from '../../src/wire/frames.ts';
import { pack } from '../../src/wire/pack.ts';
import type { Question } from '../../src/wire/questions.ts';

const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const changes = times(256, (i) => ({ type: 'remove', node: nodeId(`n${i}`) }) as const);
const questions = times(
  100,
  (id) => ({ id, question: { kind: 'members', change: { transition: 'auto', changes, context: '' } } }) as const,
);
const frameOf = (some: readonly { id: number; question: Question }[]): Uint8Array => encodeFrame(1, { kind: 'ask', questions: some });
const beatWith = (usage: string) => decodeFrame(1, pack([linkVersions[0], 1, 2, [[1, 'taskBeat', 'a', 1, null, usage]]]));

describe('wire: JSON in questions', () => {
  it('counts the values of a change, so that the sender pays for them', () => {
    let counted = 0;

    decodeFrame(1, frameOf(questions.slice(0, 1)), (values) => (counted += values));

    expect(counted).to.be.above(10_000);
  });

  it('rejects a frame full of changes', () => {
    expect(decodeFrame(1, frameOf(questions)) === 'malformed').to.equal(true);
  });

  it('reads as many in the frames of an honest node', () => {
    for (const some of inFrames(questions, ({ question }) => bytesOf(question))) expect(decodeFrame(1, frameOf(some))).to.be.an('object');
  });

  const slow: readonly (readonly [count: number, Question])[] = [
    [6000, { kind: 'taskBeat', task: taskId('a'), fence: 1, progress: undefined, usage: { usd: 1 } }],
    [400, { kind: 'upgrade', knows: 1, holds: false, finish: true, without: changes.map(({ node }) => node) }],
  ];
  for (const [count, question] of slow)
    it(`reads ${count} slow questions of the kind ${question.kind} only in several frames`, () => {
      const all = times(count, (id) => ({ id, question }));

      expect(decodeFrame(1, frameOf(all)) === 'malformed').to.equal(true);
      for (const some of inFrames(all, () => bytesOf(question))) expect(decodeFrame(1, frameOf(some))).to.be.an('object');
    });

  it('rejects usage that hides values behind a repeated name', () => {
    expect(beatWith('{"a":1,"b":2,"c":3,"d":4}')).to.be.an('object');
    expect(beatWith('{"a":[[[[[]]]]],"a":1}')).to.equal('malformed');
  });
});
