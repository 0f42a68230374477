import { agentReasonOf, reasonsOf } from '../../src/tasks/gates/explain.ts';
import { logbookOf, type Task } from '../../src/tasks/task.ts';
import { leaderOf } from '../world/leader-of.ts';
import type { World } from '../world/world.ts';

/** Says what an unfinished task waits for, and what a test can do about it. It prefers a child to its parent. */
export function obstacleIn(world: World, ts: number): string | undefined {
  const state = leaderOf(world)?.state;
  for (const { id, isSuspended, waits } of world.steps.stepModel.live) {
    const task = state?.tasks.get(id);
    const awaitsChildren = isSuspended && waits.every(({ kind }) => kind === 'join' || kind === 'race' || kind === 'call');
    if (state === undefined || task === undefined || awaitsChildren) continue;
    const [reason] = [...reasonsOf(state, task, ts), ...agentReasonOf(state, task, ts)];
    if (reason !== undefined) return `${id}: ${reason.detail}${adviceOn(task, reason.gate)}`;
  }
  return undefined;
}

function adviceOn(task: Task, gate: string): string {
  const wait = logbookOf(task).waits.findLast(({ kind }) => kind === 'signal');
  if (gate === 'wait' && wait !== undefined)
    return `; call client.tasks.signal('${task.id}', '${wait.names[0]}')${wait.untilTs === undefined ? '' : ', or skip() its timeout'}`;
  if (gate === 'wait' && logbookOf(task).waits.some(({ kind }) => kind === 'vote')) return '; call ballots(), or skip() the time to vote';
  if (gate === 'task-budget') return '; call client.tasks.setBudget()';
  if (gate === 'time') return '; skip() that time';
  return task.requires.includes('person') ? `; answer it with worker({ capabilities: ['person'] }).onTask('${task.type}', …)` : '';
}
