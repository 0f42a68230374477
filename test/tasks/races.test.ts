import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { job } from '../../sim/clients/work/tenants.ts';
import { rowsLike } from '../../sim/drill/rows.ts';
import { defined } from '../../src/core/assert.ts';
import { taskId } from '../../src/core/ids.ts';
import { cellRefusal } from '../../src/state/cells.ts';
import { type CommandOf, notYetKnown } from '../../src/state/commands.ts';
import { reasonsOf } from '../../src/tasks/gates/explain.ts';
import { textsOf } from '../../src/tasks/handed-texts.ts';

const fix = taskId('fix');
const claude = taskId('fix.claude');
const codex = taskId('fix.codex');
const race = ['claude', 'codex'];
const raced = (fields: Partial<Parameters<typeof job>[1]> = {}, id = fix) => job(id, { type: 'fix', race, maxAttempts: 1, ...fields });

class Track extends BareLeader {
  constructor(tools = race) {
    super();
    for (const tool of tools) this.register(tool, { capabilities: ['job', tool] });
  }

  task(id: string) {
    return defined(this.state.tasks.get(taskId(id)), `there is a task ${id}`);
  }

  /** Lets the leader work, and returns the tasks that start. */
  go(): readonly string[] {
    this.apply({ op: 'Tick' });
    return this.assign().map(({ task }) => task);
  }

  begin(submission: CommandOf<'SubmitTask'> = raced()): this {
    this.apply(submission);
    this.go();
    return this;
  }

  finish(id: string, usd: number): void {
    this.apply({ op: 'CompleteTask', task: taskId(id), fence: this.task(id).fence, result: `"${id}"`, usage: { usd } });
  }
}

describe('tasks: a race', () => {
  it('keeps the first success, cancels the others, and shows the cost of all', () => {
    const track = new Track().begin();

    track.finish(codex, 1);
    track.go();
    const loser = track.task(claude).state;
    track.finish(claude, 2);

    expect(loser).to.equal('cancelling');
    expect(track.task(fix)).to.include({ state: 'succeeded', result: '"fix.codex"' });
    expect(track.task(fix).extras).to.deep.include({ winner: codex, runners: [claude, codex], spent: new Map([['usd', 3e6]]) });
  });

  it('dies with the reason of each runner, and gets new ones when it is retried', () => {
    const track = new Track().begin();

    for (const runner of [claude, codex]) track.fail(runner);
    const { state, error } = track.task(fix);
    const { result } = track.offer({ op: 'RetryTask', task: claude });
    track.apply({ op: 'RetryTask', task: fix });

    expect([state, error]).to.deep.equal(['dead', 'no runner has succeeded; fix.claude: failed; fix.codex: failed']);
    expect(result).to.nested.include({ 'failure.code': 'wrong_state' });
    expect(track.go().join()).to.match(/^fix\.claude\.\d+,fix\.codex\.\d+$/);
  });

  it('waits for its predecessors and one approval, and hands their results to its runners', () => {
    const track = new Track();
    const before = track.submit();
    track.begin(raced({ after: [before], approval: 'person' }));

    track.finish(before, 0);
    const early = track.go();
    track.apply({ op: 'OpenGate', task: fix, gate: 'approval', open: true, who: undefined, reason: undefined });

    expect([early, track.go()]).to.deep.equal([[], [claude, codex]]);
    expect(textsOf(track.task(codex), track.state).after).to.deep.equal([{ id: before, state: 'succeeded', result: '"t0"' }]);
  });

  it('stops its runners at its deadline', () => {
    const track = new Track(['claude']).begin(raced({ deadlineMs: 1000 }));

    track.ts += 1000;
    track.go();

    expect([fix, claude, codex].map((id) => track.task(id).state)).to.deep.equal(['expired', 'cancelling', 'cancelled']);
  });

  it('names a capability that no agent has', () => {
    const track = new Track(['claude']).begin();

    track.fail(claude);

    expect(reasonsOf(track.state, track.task(fix), track.ts).map(({ detail }) => detail)).to.deep.equal([
      'waits for the first success of fix.claude (dead), fix.codex (no agent with job and codex is up)',
    ]);
  });

  it('of 600 rows begins in their order, although they fill the queue', () => {
    const track = new Track();
    track.setQueue('default', { maxWaiting: 600 });
    track.apply(rowsLike(raced(), 0, 600));

    const first = track.go();
    track.finish('fix-1.claude', 1);

    expect([first, track.go()]).to.deep.equal([['fix-1.claude', 'fix-1.codex'], ['fix-2.claude']]);
    expect(track.state.tasks.size).to.equal(1800);
    expect(track.state.batches.get(fix)?.counts).to.include({ succeeded: 1, running: 1, waiting: 598 });
  });

  for (const [what, submission, words] of [
    ['a key', raced({ key: 'main' }), "can't have a key"],
    ['a long id', raced({}, taskId('x'.repeat(111))), 'the limit is 110'],
    ['a capability that all runners need', raced({ requires: ['codex'] }), 'every runner would need codex'],
  ] as const)
    it(`is refused with ${what}`, () => {
      expect(new Track().offer(submission).result).to.have.nested.property('failure.detail').that.contains(words);
    });

  it('is refused during an upgrade, and in a cell unless its id has braces', () => {
    const cell = { number: 0, of: 1 };

    expect(notYetKnown(raced(), 5)?.code).to.equal('upgrade_unfinished');
    expect(cellRefusal(raced(), cell)?.detail).to.contain('like {fix}');
    expect(cellRefusal(raced({}, taskId('{fix}')), cell)).to.equal(undefined);
  });
});
