import type { ClusterState } from '../../../src/state/state.ts';
import type { Task } from '../../../src/tasks/task.ts';

/** The names of the state's members that are no methods. A new table doesn't compile until it is compared. */
type Part = { [Name in keyof ClusterState]: ClusterState[Name] extends (...all: never[]) => unknown ? never : Name }[keyof ClusterState];

/**
 * A deep copy of all that a state tells its readers: records, counts and indexes. It uses no code of snapshots. The
 * scheduler's lanes are left out, because reading them changes them.
 */
export function contentsOf(state: ClusterState): unknown {
  const { keys, registry, sessions, members, secrets, tokens, messages, reservations, epochs, decisions, rules } = state;
  const parts: Record<Exclude<Part, 'limits' | 'handleKey'> | 'nextDueTs', unknown> = {
    version: state.version,
    index: state.index,
    ts: state.ts,
    keys: { all: keys, text: keys.text, memory: keys.memory, expiring: [...keys.expiring.keys()].toSorted() },
    locks: { all: state.locks.all(), tickets: [...state.locks.tickets].toSorted(([a], [b]) => a - b) },
    registry: {
      all: registry.all(),
      text: registry.text,
      memory: registry.memory,
      broken: registry.broken,
      accountRests: registry.accountRests,
    },
    tasks: tasksOf(state),
    history: state.history,
    queues: state.queues,
    batches: [...state.batches.all()].map((batch) => ({ ...batch, rows: idsOf(state.tasks.rowsFrom(batch, 1)) })),
    rules: { version: rules.version, all: rules.rules },
    seats: state.seats.all(),
    schedules: state.schedules,
    sessions: { all: sessions, results: sessions.results },
    idempotency: state.idempotency,
    members: { all: members.all(), tokens: members.tokens() },
    placement: state.placement,
    notifier: state.notifier,
    secrets: { all: secrets.all(), keys: secrets.keys() },
    tokens: { all: tokens.all(), retired: tokens.retired },
    copies: Object.fromEntries(state.copies),
    messages: { ...messages.freeze(), room: messages.room },
    reservations: { all: reservations.all(), next: reservations.next },
    handles: state.handles,
    epochs: { all: epochs.all(), lost: epochs.lost },
    decisions: { all: decisions.all(), forgotten: decisions.forgotten() },
    votes: { open: state.votes.open, ended: state.votes.ended },
    nextDueTs: state.nextDueTs(),
  };
  return plain(parts);
}

function tasksOf({ tasks, registry }: ClusterState): unknown {
  const { live, liveText, liveOtherText, liveErrorText, graph, pending } = tasks;
  return {
    // A restored task spells out these defaults.
    all: [...tasks].map((task) => {
      const { losses = 0, waitsFor = [] } = task.extras ?? {};
      return { ...task.toJSON(), extras: { ...task.extras, losses, waitsFor }, isKeyAwaited: tasks.keys.isAwaited(task) };
    }),
    payers: [...tasks.families.payers()].toSorted(),
    exhausted: [...tasks.families.exhausted()].toSorted(),
    purged: tasks.purgedIds(),
    orphans: tasks.orphans(),
    counts: { ...tasks.counts(), live, liveText, liveOtherText, liveErrorText, names: graph.size },
    ended: [tasks.ended, tasks.needed, tasks.dead].map(({ size, text, otherText, first }) => ({ size, text, otherText, first: first?.id })),
    next: { timerTs: tasks.nextTimerTs(), dueTs: pending.nextDueTs(), successor: graph.due?.task.id },
    byAgent: [...registry.all()].map(({ id }) => ({
      held: idsOf(tasks.assignedTo(id)),
      names: tasks.namesAt(id),
      holdsSuspect: tasks.holdsSuspect(id),
    })),
  };
}

export const idsOf = (tasks: Iterable<Task>): readonly string[] => Array.from(tasks, ({ id }) => id).toSorted();

const isNested = (value: unknown): value is Readonly<Record<string, unknown>> => typeof value === 'object' && value !== null;
const isIterable = (value: object): value is Iterable<unknown> => Symbol.iterator in value;

/** A copy in which all collections are arrays. */
function plain(value: unknown): unknown {
  if (!isNested(value)) return value;
  if (isIterable(value)) return [...value].map(plain);
  const copy = { ...value };
  for (const name in copy) if (isNested(copy[name])) copy[name] = plain(copy[name]);
  return copy;
}
