import { taskArgument } from '../../core/ids.ts';
import { stepArgument, withoutBuiltIn } from '../../core/steps.ts';
import { maxTakerLookups } from '../limits.ts';
import type { OpenWait } from '../logbook.ts';
import { isWaiting, logbookOf, type Task } from '../task.ts';
import { joinedChildren } from '../wait-ends.ts';
import { firstOf, type GateReason, type GateTables, quoted, spanText, type TaskGate, whereText } from './gate.ts';

/** How many of a task's open waits its reason describes. */
const maxDescribed = 3;

/** Closed while the task's handler sleeps, or waits for signals, votes or children. A race waits for its runners. */
export const waitGate: TaskGate = {
  name: 'wait',
  isClosed: (_tables, { extras }) => extras?.logbook?.isSuspended === true,
  why(tables, task, ts) {
    if (task.extras?.race !== undefined) return awaitedRunners(tables, task, ts);
    const { waits } = logbookOf(task);
    // The newest, because the older ones may have lost a race.
    const reasons = waits.slice(-maxDescribed).map((wait) => reasonOf(tables, task, wait, ts));
    const details = reasons.map(({ detail }) => detail);
    if (waits.length > maxDescribed) details.push(`and ${waits.length - maxDescribed} more, which quorate task steps lists`);
    return { detail: details.join('; '), next: reasons.findLast(({ next }) => next !== undefined)?.next };
  },
};

function reasonOf(tables: GateTables, task: Task, wait: OpenWait, ts: number): GateReason {
  const left = wait.untilTs === undefined ? undefined : spanText(wait.untilTs - ts);
  if (wait.kind === 'sleep') return { detail: `step ${wait.name} sleeps for ${left} more` };
  if (wait.kind === 'vote') return awaitedVote(wait);
  const { detail, next } = wait.kind === 'signal' ? awaitedSignal(task, wait) : awaitedChildren(tables, task, wait, ts);
  return { detail: `step ${wait.name} waits for ${detail}${left === undefined ? '' : `, at most ${left} more`}`, next };
}

function awaitedVote({ name, names: [id] }: OpenWait): GateReason {
  if (id === undefined) return { detail: `step ${name} waits for its vote to open, which needs at least 4 voters` };
  return { detail: `step ${name} waits for a vote of the members`, next: `quorate vote get ${id}` };
}

function awaitedSignal(task: Task, { names }: OpenWait): GateReason {
  const unread = [...new Set(logbookOf(task).inbox.map(({ name }) => name))];
  return {
    detail: `the signal ${names.join(' or ')}${unread.length === 0 ? '' : ` (unread: ${firstOf(unread, String)})`}`,
    next: `quorate task signal ${taskArgument(task.id)} ${stepArgument(names[0] ?? '')}`,
  };
}

function awaitedRunners({ tasks, registry }: GateTables, race: Task, ts: number): GateReason {
  const runners = (race.extras?.runners ?? []).flatMap((id) => tasks.get(id) ?? []);
  const textOf = (runner: Task): string => {
    const isStranded =
      runner.state === 'pending' && registry.able(runner.requires, runner.swarm, { lookups: maxTakerLookups }).next().done === true;
    return isStranded ? `no agent with ${withoutBuiltIn(runner.requires).join(' and ')} is up` : whereText(runner, ts);
  };
  const waiting = runners.find(({ state }) => isWaiting(state));
  const goal = race.extras?.agree === undefined ? 'the first success' : `${race.extras.agree} equal answers`;
  return {
    detail: `waits for ${goal} of ${runners.map((runner) => `${runner.id} (${textOf(runner)})`).join(', ')}`,
    next: waiting && `quorate explain task ${taskArgument(waiting.id)}`,
  };
}

function awaitedChildren({ tasks }: GateTables, task: Task, wait: OpenWait, ts: number): GateReason {
  const logbook = logbookOf(task);
  const ended = new Set(logbook.ends.map(({ id }) => id));
  const all = joinedChildren(logbook, wait);
  const open = all.flatMap(({ id }) => (ended.has(id) ? [] : (tasks.get(id) ?? [])));
  const [first = task] = open;
  if (open.length === 1 && first.state === 'pending' && first.requires.includes('person'))
    return {
      detail: `the answer of a person${quoted(' to ', first.extras?.title)}`,
      next: `quorate answer ${taskArgument(first.id)} TEXT`,
    };
  const which =
    wait.kind === 'call'
      ? 'its child'
      : `${wait.kind === 'race' ? 'the first success of ' : ''}${open.length} of its ${all.length} children`;
  return {
    detail: `${which}: ${firstOf(open, (child) => `${child.id} (${whereText(child, ts)})`)}`,
    next: `quorate explain task ${taskArgument(first.id)}`,
  };
}
