import { versionWith } from '../../core/state-rules.ts';
import { done, type ApplyContext } from '../apply-context.ts';
import { allDeadTasks } from '../../tasks/limits.ts';
import { earlierSettings } from '../../tasks/queues.ts';
import { fillSeat } from '../../tasks/seating.ts';
import { defaultQueue } from '../../tasks/task.ts';
import { become } from '../../tasks/transitions.ts';
import { earlierMaxKeep } from '../bounds.ts';
import { command } from '../command.ts';
import { type Field, Flaw, whole } from '../field.ts';
import { beginForgettingAgents } from '../lapses.ts';
import { newestVersion } from '../versions.ts';

const any = whole(1);

/** A state version that this release knows. */
const known: Field<number> = {
  ...any,
  read(values, at) {
    const version = any.read(values, at);
    if (version instanceof Flaw || version <= newestVersion) return version;
    return new Flaw(`state version ${version}; this release knows up to ${newestVersion}`, true);
  },
};

/**
 * All members know this state version. From here on the log may use its commands and fields, and `apply` follows its
 * rules.
 */
export const setStateVersion = command({
  op: 'SetStateVersion',
  number: 26,
  fields: { version: known },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { version }) {
    const { tasks } = context;
    const reaches = (first: number): boolean => context.version < first && version >= first;
    // In version 1, a node begins a task before its agent gets it. Later, only the node that an assignment names
    // delivers it, and these name none.
    const undelivered = reaches(versionWith.namedDeliverer) ? [...tasks.held()].filter(({ state }) => state === 'assigned') : [];
    for (const { id } of undelivered) {
      const task = tasks.record(id);
      if (task !== undefined) become(context, task, 'pending', { agent: undefined, attempt: task.attempt - 1 }, 'undelivered');
    }
    context.raiseVersion(version);
    if (reaches(versionWith.queues)) beginQueues({ ...context, version });
    // Their prefixes are spelled otherwise from here on.
    if (reaches(versionWith.exactPathOverlap)) for (const reservation of context.reservations.all()) context.reservations.put(reservation);
    if (reaches(versionWith.history)) context.history.beginAt(context.index);
    if (reaches(versionWith.forgottenAgents)) beginForgettingAgents(context);
    if (reaches(versionWith.deadTasksStay)) beginKeepingDeadTasks(context);
    return done;
  },
});

/** Gives each group its seat. The queue `default` keeps all dead tasks that there are, even if they are many. */
function beginQueues(context: ApplyContext): void {
  for (const group of [...context.registry.groups()].toSorted()) fillSeat(context, group);
  const queue = context.queues.of({ queue: defaultQueue });
  const { dead } = queue.settings;
  if (context.tasks.dead.size > dead.keep)
    queue.settings = { ...queue.settings, dead: { ...dead, keep: Math.min(context.tasks.dead.size, earlierMaxKeep) } };
}

/** Gives the new default to each queue that has the old one. */
function beginKeepingDeadTasks({ queues }: ApplyContext): void {
  for (const queue of queues.values()) {
    const { dead } = queue.settings;
    if (dead.keep === earlierSettings.dead.keep) queue.settings = { ...queue.settings, dead: { ...dead, keep: allDeadTasks } };
  }
}
