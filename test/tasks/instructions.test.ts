import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { rowsLike } from '../../sim/drill/rows.ts';
import { defined } from '../../src/core/assert.ts';
import { taskId } from '../../src/core/ids.ts';
import { instructionCapabilities, modelCapability } from '../../src/core/instructions.ts';
import { notYetKnown } from '../../src/state/commands.ts';
import { flawOfTasks } from '../../src/state/input-rules.ts';
import { writeBatch } from '../../src/state/snapshot/batch-record.ts';
import { writeTask } from '../../src/state/snapshot/task-record.ts';
import { submissionOf, type TaskBody } from '../../src/state/submission.ts';
import { textsOf } from '../../src/tasks/handed-texts.ts';

const instructions = { prompt: 'Rate {{n}}', answerSchema: '{"type":"object"}' };
const task = (id: string, fields: Partial<TaskBody> = {}) => submissionOf(taskId(id), { type: 'rate', payload: null, ...fields }, () => id);

describe('tasks: instructions', () => {
  it('are stored once for a batch, and reach the runners of its rows and of a single race', () => {
    const leader = new BareLeader();
    const raced = { ...instructions, race: ['a', 'b'] };
    const { state } = leader;

    leader.apply(rowsLike(task('spring', raced), 0, 5));
    leader.apply({ op: 'Tick' });
    const stored = JSON.stringify([[...state.tasks].map(writeTask), [...state.batches.all()].map(writeBatch)]);
    leader.apply(task('one', raced));
    leader.apply({ op: 'Tick' });

    expect(stored.split(instructions.prompt)).to.have.length(2);
    for (const id of ['spring-5.b', 'one.a']) expect(textsOf(defined(state.tasks.get(taskId(id)), id), state)).to.include(instructions);
  });

  for (const [who, capabilities, taken] of [
    ['an agent of an earlier release', ['m'], ['plain', 'named']],
    ['a model', ['m', modelCapability, ...instructionCapabilities], ['named', 'asked']],
  ] as const)
    it(`decide which tasks ${who} gets`, () => {
      const leader = new BareLeader();
      leader.register('a', { capabilities, concurrency: 9 });

      for (const each of [task('plain'), task('named', { requires: ['m'] }), task('asked', instructions)]) leader.apply(each);

      expect(leader.assign().map((each) => each.task)).to.have.members(taken);
    });

  it('wait for the end of an upgrade, and are not lost by a copy', () => {
    const asked = task('t', instructions);

    expect(notYetKnown(asked, 6)).to.include({ code: 'upgrade_unfinished' });
    expect(flawOfTasks([task('copy', { requires: asked.requires })])).to.include('is missing');
  });
});
