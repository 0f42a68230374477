import { expect } from 'chai';
import { drawPlan } from '../../../sim/plan/draw-plan.ts';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { triggers } from '../../../sim/plan/plan.ts';
import type { Mark } from '../../../sim/trace.ts';
import { schedule } from '../../../sim/world/faults.ts';
import { World } from '../../../sim/world/world.ts';

/** Runs three nodes without clients, and returns their events of these kinds. */
function marksOf(seconds: number, text: string, ...kinds: readonly string[]): readonly Mark[] {
  const marks: Mark[] = [];
  const plan = parsePlan(`nodes 3\n${text}`);
  const world = new World({ seed: 1, plan, onMark: (mark) => void (kinds.includes(mark.kind) && marks.push(mark)) });
  world.start();
  schedule(world, plan);
  world.runUntil(seconds * 1e6);
  return marks;
}

describe('simulator: faults that follow events', () => {
  it('kills each new leader 3 ms after its election', () => {
    // A step waits for the next event only once its fault is over, and an election may take a few milliseconds.
    const marks = marksOf(4, 'on election after 3ms for 0.002s kill leader', 'leader', 'crash');

    const expected = marks.flatMap(({ kind, node, atUs }) => (kind === 'leader' ? [{ node, atUs: atUs + 3000 }] : []));
    expect(expected.length).to.be.at.least(2);
    expect(marks.filter(({ kind }) => kind === 'crash').map(({ node, atUs }) => ({ node, atUs }))).to.deep.equal(expected);
  });

  it('with a time, follows only the first event after it, at the node where it happened', () => {
    const marks = marksOf(3, 'at 0s on hand-over for 0.1s pause it\nevery 0.3s transfer n2 n3', 'transfer', 'pause');

    expect(marks.filter(({ kind }) => kind === 'pause').map(({ node }) => node)).to.deep.equal([marks[0]?.x]);
  });

  it('draws faults after every kind of event', () => {
    const steps = Array.from({ length: 40 }, (_, seed) => drawPlan(seed, 3, 10_000).steps).flat();

    expect([...new Set(steps.flatMap(({ on }) => on?.trigger ?? []))]).to.have.members([...triggers]);
  });

  for (const storage of ['memory', 'level']) {
    it(`keeps a disk broken after its first error, until the step is over (${storage})`, () => {
      const marks = marksOf(3.5, `storage ${storage}\nat 2s transfer n1 n2\nat 2s on vote for 1s break it`, 'fail', 'start', 'crash');

      const { node, atUs = 0 } = marks.find(({ kind }) => kind === 'fail') ?? {};
      const own = marks.filter((mark) => mark.node === node && mark.atUs > atUs);
      expect(own.filter(({ kind }) => kind === 'crash').length).to.be.at.least(3);
      expect(own.at(-1)).to.include({ kind: 'start', atUs: atUs + 1e6 });
    });
  }
});
