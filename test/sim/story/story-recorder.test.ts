import { expect } from 'chai';
import { parseScenario } from '../../../sim/plan/plan-text.ts';
import { run, type RunResult } from '../../../sim/run.ts';
import type { Mark } from '../../../sim/trace.ts';

function played(lines: readonly string[], seed = 2, onMark?: (mark: Mark) => void): RunResult {
  const result = run({ seed, scenario: 'test', plan: parseScenario(['nodes 3', 'clients writers 1', ...lines].join('\n')), onMark });
  expect(result.verdict, result.violation).to.equal('ok');
  return result;
}

describe('sim: the story of a run @slow', () => {
  it('has the leaders of the trace, and the pause and the serving side that writes meet', () => {
    const leaders: Mark[] = [];
    const lines = ['seconds 7', 'at 2s transfer n1', 'at 3s for 3s split n1 | n2 n3'];
    const expected = ['expect writable within 3s after 3.01s', 'expect not writable n1 within 2.9s after 3.01s'];

    const { story, held } = played([...lines, ...expected], 2, (mark) => void (mark.kind === 'leader' && leaders.push(mark)));

    const [episode, ...more] = story.episodes;
    const elected = leaders.find(({ atUs }) => atUs > 3_000_000) as Mark;
    expect(more).to.deep.equal([]);
    expect(story.otherFaults).to.deep.equal({ transfer: 1 });
    expect(episode).to.deep.include({ leaderBefore: 'n1', serving: ['n2', 'n3'], isOver: true });
    expect(episode?.faults).to.deep.equal([{ atMs: 3000, forMs: 3000, fault: 'split n1 | n2 n3', line: lines[2] }]);
    expect(episode?.leadersAfter.map(({ node }) => node)).to.deep.equal([`n${elected.node + 1}`]);
    expect(episode?.leadersAfter[0]?.atMs).to.be.closeTo(elected.atUs / 1000, 30);
    expect(episode?.writesPausedMs).to.be.closeTo(held.find(({ afterMs }) => afterMs !== undefined)?.afterMs ?? 0, 100);
  });

  it('has the heal that the leader declares, counted from the return of the links', () => {
    let healedMs = 0;

    const { story } = played(['seconds 6', 'at 2s for 2s split follower | others'], 2, ({ kind, atUs }) => {
      if (kind === 'healed') healedMs ||= atUs / 1000;
    });

    const [episode] = story.episodes;
    expect(episode).to.deep.include({ writesPausedMs: 0, leadersAfter: [] });
    expect(episode?.detected?.class).to.equal('node-loss');
    expect(episode?.detected?.afterMs).to.be.within(500, 800);
    expect(episode?.healed?.durationMs).to.be.within(healedMs - 4000 - 120, healedMs - 4000);
    expect(episode?.healed?.raft.caughtUpEntries).to.be.above(0);
  });

  it('tells faults that overlap as one episode, and a fault after its heal as another', () => {
    const { story } = played(['seconds 9', 'at 2s for 2s cut n1 > n2', 'at 3s for 1s pause n3', 'at 7s for 100ms split n1 | n2']);

    expect(story.episodes.map(({ faults }) => faults.map(({ fault }) => fault))).to.deep.equal([
      ['cut n1 > n2', 'pause n3'],
      ['bridge n1 | n3 | n2'],
    ]);
    expect(story.episodes[1]).to.include({ detected: undefined, healed: undefined, isOver: true });
  });

  it('claims no heal for a split that lasts into the check of a bare majority', () => {
    const stories = [2, 9].map((seed) => played(['seconds 4', 'at 2s for 9s split n1 | n2 n3'], seed).story);

    const told = stories.map(
      ({ end, episodes: [episode] }) => `${end?.cutOff.length} ${episode?.faults[0].forMs} ${episode?.healed !== undefined}`,
    );
    expect([...new Set(told)]).to.have.members(['0 2000 true', '1 2000 false']);
  });
});
