import type { TaskId } from '../../../src/core/ids.ts';
import type { Submission } from '../../../src/state/work-fields.ts';
import { logbookOf, type Task } from '../../../src/tasks/task.ts';
import type { Write } from '../../model/step-model.ts';
import type { Mix } from './mix.ts';

// The writes of holders into the logbooks of their tasks.

export const signals = ['packed', 'lost'];

type Kind = 'run' | 'fail' | 'save' | 'spawn' | 'join' | 'sleep' | 'signal' | 'cleanup';

/** The kinds of writes in this mix, each as often as its share. */
export function writeShares(mix: Mix): readonly Kind[] {
  const shares: readonly (readonly [number, Kind])[] = [
    [mix.share('steps', 3), 'run'],
    [mix.share('steps', 2), 'fail'],
    [mix.share('steps', 1) + mix.share('handovers', 2), 'save'],
    [mix.share('children', 4), 'spawn'],
    [mix.share('joins', 1), 'join'],
    [mix.share('waits', 1), 'sleep'],
    [mix.share('waits', 2), 'signal'],
    [mix.share('clean-ups', 4), 'cleanup'],
  ];
  return shares.flatMap(([share, kind]) => Array.from({ length: share }, () => kind));
}

/** At times its name is taken, or its fence is old. */
export function drawWrite(mix: Mix, id: TaskId, fence: number, kinds: readonly Kind[]): Write {
  const task = mix.state.tasks.get(id);
  const { steps, cleanUps } = logbookOf(task ?? { extras: undefined });
  const value = `${mix.state.index}`;
  const held = { task: id, fence: fence - Number(mix.oneIn(30)), usage: mix.maybe(2, mix.drawUsage()) };
  const name = mix.maybe(25, mix.one(steps)?.name) ?? `step ${steps.length}`;
  const wait = { op: 'WaitTask', ...held, name, ms: mix.maybe(3, mix.below(3) * 500) } as const;
  const kind = mix.has('joins') && steps.at(-1)?.kind === 'spawn' && !mix.oneIn(3) ? 'join' : mix.pick(kinds);
  switch (kind) {
    case 'run': {
      const seen = mix.maybe(2, mix.below(steps.length + 1));
      return { op: 'SaveStep', ...held, name, value, error: mix.maybe(3, 'declined'), ms: mix.pick([0, 1, 500]), seen };
    }
    case 'fail':
      return { op: 'FailStep', ...held, name, attempt: 1 + mix.below(3), error: 'busy' };
    case 'save':
      return { op: 'SaveCheckpoint', ...held, value, seq: mix.below(3), stay: mix.option('handovers', true, 2) ?? false };
    case 'cleanup': {
      const withdrawn = mix.maybe(3, mix.one(mix.oneIn(6) ? steps.map((step) => step.name) : cleanUps.map(({ step }) => step)));
      return { op: 'SaveCleanUp', ...held, name: withdrawn ?? name, tasks: withdrawn === undefined ? [drawCleanUp(mix)] : [] };
    }
    case 'spawn':
      return { op: 'SpawnTasks', ...held, name, detached: mix.oneIn(6), tasks: drawChildren(mix, task) };
    case 'sleep':
      return { ...wait, kind, names: [], ms: mix.below(3) * 300 };
    case 'signal':
      return { ...wait, kind, names: signals.slice(mix.below(2)) };
    case 'join': {
      const spawns = steps.filter((step) => step.kind === 'spawn' || mix.oneIn(12)).map((step) => step.name);
      return { ...wait, kind: mix.pick(['join', 'join', 'race']), names: spawns.length === 0 ? ['none'] : spawns.slice(-1 - mix.below(2)) };
    }
  }
}

/** The models don't follow a clean-up task that is a race. */
function drawCleanUp(mix: Mix): Submission {
  const task = mix.drawTask(mix.maybe(12, mix.one(mix.state.tasks)?.id) ?? mix.newId('undo'));
  const after = mix.maybe(3, task.options?.after);
  return { ...task, options: { ...task.options, after, race: undefined, agree: undefined, agreeOn: undefined } };
}

function drawChildren(mix: Mix, parent: Task | undefined): readonly Submission[] {
  // So many large results don't fit into the logbook of their parent.
  const count = mix.state.tasks.live > 10 ? 1 : (mix.option('large results', 10, 8) ?? mix.pick([0, 1, 1, 2, 2, 2, 3]));
  const hasPayer = parent !== undefined && mix.state.tasks.payerOf(parent) !== undefined;
  return Array.from({ length: count }, () => {
    const child = mix.drawTask(mix.maybe(40, mix.one(mix.state.tasks)?.id) ?? mix.newId('child'));
    if (count === 10) return { ...child, options: undefined, deadlineMs: undefined, delayMs: 0 };
    if (mix.option('questions', true, 2) === true)
      return { ...child, requires: ['person'], options: { after: child.options?.after, afterFailure: child.options?.afterFailure } };
    return hasPayer && !mix.oneIn(8) ? { ...child, options: { ...child.options, budget: undefined } } : child;
  });
}

/** Three steps begin together. The task dies of those that fail, and a person retries it. */
export function failInParallel(mix: Mix, task: Task): void {
  if (task.requires.includes('person')) return;
  const held = { task: task.id, fence: task.fence, usage: undefined };
  const seen = mix.maybe(2, logbookOf(task).steps.length);
  for (let left = 3; left > 0; left--)
    mix.send({ op: 'SaveStep', ...held, name: `branch ${mix.state.index}`, value: 'null', error: mix.maybe(2, 'declined'), ms: 0, seen });
  mix.send({ op: 'FailTask', ...held, error: 'declined', retryable: false });
  mix.send({ op: 'RetryTask', task: task.id });
}
