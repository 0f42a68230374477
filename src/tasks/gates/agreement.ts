import { taskArgument } from '../../core/ids.ts';
import { answersOf } from '../agreement.ts';
import { isDisputed } from '../task.ts';
import { firstOf, type TaskGate } from './gate.ts';

/** Closed once all runners of a race have ended without agreement, until a person picks one of their answers. */
export const agreementGate: TaskGate = {
  name: 'agreement',
  isClosed: (_tables, task) => isDisputed(task),
  why(_tables, race) {
    const { agree, agreeOn } = race.extras ?? {};
    const agents = answersOf(race).map(({ agent }) => agent);
    const repeated = agents.find((agent, at) => agents.indexOf(agent) < at);
    const fields = agreeOn === undefined ? '' : ` on ${firstOf(agreeOn, String)}`;
    const remark = repeated === undefined ? '' : ` (${repeated} gave several answers, and counts once)`;
    return {
      detail: `no ${agree} agents agree${fields}${remark}; waits for a person to pick an answer`,
      next: `quorate answer ${taskArgument(race.id)}`,
    };
  },
};
