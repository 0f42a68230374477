import { expect } from 'chai';
import { agentId, nodeId, taskId } from '../../../src/core/ids.ts';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import type { Command } from '../../../src/state/commands.ts';
import { Log, registration, submission } from '../../support/state/log.ts';
import { dispatchParts } from '../support.ts';

describe('leader: claims for very many tasks at once @slow', () => {
  it('are served in several turns, and those that do not wait end only after theirs', () => {
    const log = new Log();
    const agents = Array.from({ length: 18 }, (_, i) => agentId(`w${i}`));
    for (const agent of agents) log.must(registration({ agent, concurrency: 512 }));
    for (const agent of agents) for (let i = 0; i < 512; i++) log.must(submission({ task: taskId(`${agent}-${i}`), type: agent }));
    const dispatch = new Dispatch(dispatchParts());
    let answered = 0;
    for (const [i, agent] of agents.entries()) {
      const claim = { agent, generation: i + 1, slots: 512, types: [agent], waitMs: 0, applied: log.index };
      dispatch.answer({ kind: 'claim', ...claim }, nodeId('n2'), i, log.state, 0, () => answered++);
    }
    const turn = (): readonly number[] => {
      const proposed: Command[] = [];
      dispatch.schedule(log.state, log.ts, 0, (command) => log.index + proposed.push(command));
      for (const command of proposed) {
        log.must(command);
        if (command.op === 'AssignTasks') dispatch.onAssignApplied(command, log.state);
      }
      return [log.state.tasks.counts().assigned, answered];
    };

    expect(turn()).to.deep.equal([16 * 512, 16]);
    expect(turn()).to.deep.equal([18 * 512, 18]);
  });
});
