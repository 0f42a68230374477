import { isTaskId, type TaskId, taskId } from '../core/ids.ts';
import { dueCapabilitiesOf } from '../tasks/agreement.ts';
import { linkTo } from '../tasks/children.ts';
import { amended, type OpenWait } from '../tasks/logbook.ts';
import type { StoredTask } from '../tasks/stored-task.ts';
import { optionsWith, pickOptions } from '../tasks/task-options.ts';
import { isTerminal, logbookOf, maxTasksPerCommand } from '../tasks/task.ts';
import { become, end } from '../tasks/transitions.ts';
import { movesOfEnd } from '../tasks/unblocking.ts';
import { readmit } from './admission.ts';
import { raceBounds } from './bounds.ts';
import type { ApplyContext } from './apply-context.ts';
import { termsOf } from './task-maker.ts';
import type { Submission } from './work-fields.ts';

// How a `Tick` begins races, and adds further runners. `src/tasks/transitions.ts` ends races.

/** The name of a race's children and wait in its logbook. */
const name = 'race';
const runnerOptions = optionsWith('runner', true);

/** Begins the races that are due, in their turn, as many as one command may. */
export function beginRaces(context: ApplyContext): void {
  const { tasks, limits, ts } = context;
  for (let moved = 0; moved < Math.min(limits.maxMovesPerTick, maxTasksPerCommand - raceBounds.maxRunners);) {
    const race = tasks.nextRace;
    if (race?.extras?.race === undefined || race.notBeforeTs > ts) return;
    moved += race.extras.race.length * movesOfEnd(context, race);
    addRunners(context, race, dueCapabilitiesOf(race));
  }
}

function addRunners(context: ApplyContext, race: StoredTask, capabilities: readonly string[]): void {
  const earlier = race.extras?.runners ?? [];
  const submissions = capabilities.map((capability, at) => runnerOf(context, race, capability, earlier.length + at + 1));
  const added = readmit(context, submissions, { link: linkTo(context, race), turnTs: race.notBeforeTs });
  if ('failure' in added) {
    end(context, race, 'dead', { error: `its runners were refused: ${added.failure.detail}` }, 'no_winner');
    return;
  }
  const runners = [...earlier, ...submissions.map(({ task }) => task)];
  const wait: OpenWait = { name, kind: 'race', names: [name], fence: 0, startedTs: context.ts, untilTs: undefined };
  const logbook = amended(logbookOf(race), { waits: [wait], isSuspended: true, children: runners.map((id) => ({ id, spawn: name })) });
  become(context, race, 'blocked', { extras: { ...race.extras, logbook, runners } }, 'racing');
}

/** A copy of the race for one capability. Deadline, approval, budget and row stay with the race. */
function runnerOf(context: ApplyContext, race: StoredTask, capability: string, number: number): Submission {
  const { after = [] } = race.extras ?? {};
  // It names predecessors only for their results, and so none that a person has passed over while they were unfinished.
  const ended = after.filter((id) => isTerminal(context.tasks.get(id)?.state ?? 'pending'));
  const results = ended.length > 0 && ({ after: ended, afterFailure: 'run' } as const);
  return {
    ...termsOf(race),
    task: runnerId(context, race, capability, number),
    requires: [...race.requires, capability],
    deadlineMs: undefined,
    options: { ...pickOptions(race.extras, runnerOptions), ...results },
  };
}

/** Returns for example `fix.claude`. If that is taken, as after a retry, the log's index tells them apart. */
function runnerId({ tasks, index }: ApplyContext, { id }: StoredTask, capability: string, number: number): TaskId {
  const readable = [`${id}.${capability}`, `${id}.${capability}.${index}`].filter(isTaskId).map(taskId);
  return readable.find((each) => (tasks.get(each) ?? tasks.purged(each)) === undefined) ?? taskId(`${id}.${number}.${index}`);
}
