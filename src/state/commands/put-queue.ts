import { isObject, objectOf } from '../../core/object-of.ts';
import { versionWith } from '../../core/state-rules.ts';
import { isSameRate, underRate } from '../../tasks/bucket.ts';
import { periodEndTs } from '../../tasks/gates/budget.ts';
import { defaultSettingsIn, newQueue, type QueueSettings } from '../../tasks/queues.ts';
import { emitQueue } from '../../tasks/task-apply-context.ts';
import { noteFill } from '../../tasks/transitions.ts';
import { isSameUnit } from '../../tasks/usage.ts';
import { maxNameLength, maxNoteLength, queueBounds } from '../bounds.ts';
import { command } from '../command.ts';
import { flag, Flaw, name, optional, plain, text } from '../field.ts';
import { json, patched } from '../json-field.ts';
import { done, refused } from '../apply-context.ts';
import { earlierSettingsField, settingsField } from '../work-fields.ts';

/** Enough to pause a queue or to change its limits. */
const maxShortPatch = 200;

/** Creates a queue, or changes the settings that the patch names. It never changes what the queue has counted. */
export const putQueue = command({
  op: 'PutQueue',
  number: 42,
  since: 3,
  fields: {
    queue: name(),
    patch: { ...text(2, 32 * 1024), versionOf: versionOfPatch },
    paused: optional(flag),
    /** The person who pauses it, and why. */
    who: optional(text(1, maxNameLength)),
    reason: optional(text(1, maxNoteLength)),
  },
  growth: ({ patch }) => (patch.length <= maxShortPatch ? 'little' : 'data'),
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { queue: id, patch, paused, who, reason }) {
    const { queues, limits, ts, by } = context;
    const queue = queues.get(id) ?? newQueue(id, defaultSettingsIn(context.version));
    if (!queues.has(id) && queues.size >= limits.maxQueues)
      return refused('overloaded', `there are ${limits.maxQueues} queues; delete some`);
    const settings = settingsAfter(queue.settings, patch, context.version);
    if (settings instanceof Flaw) return refused('invalid_argument', settings.detail);
    const wasPaused = queue.pause !== undefined;
    // Tasks that came together beyond the burst are still being paid off.
    const keepsIntake = context.version >= versionWith.intakeKept && isSameRate(queue.settings.intake, settings.intake);
    const spentUntilTs = (queue.settings.budget && periodEndTs(queue.settings.budget, queue.spentTs)) ?? Infinity;
    // Without periods, the spending of one that has ended would count again, and forever.
    if (context.version >= versionWith.endedPeriodsForgotten && settings.budget?.perMs === undefined && spentUntilTs <= ts)
      queue.spent = new Map();
    queues.set(id, queue);
    queue.settings = settings;
    queue.rateUs = underRate(settings.rate, queue.rateUs, ts);
    if (!keepsIntake) queue.intakeUs = underRate(settings.intake, queue.intakeUs, ts);
    if (paused !== undefined) queue.pause = paused ? { by: who ?? by, reason, ts } : undefined;
    context.tasks.pending.reopen('queue', id);
    emitQueue(context, id, (paused ?? wasPaused) === wasPaused ? 'set' : wasPaused ? 'resumed' : 'paused');
    noteFill(context, id);
    return done;
  },
});

const patchField = json(Infinity, plain(isObject, 'an object'));

function versionOfPatch(patch: string): number {
  const changes = patchField.read([patch], 0);
  if (changes instanceof Flaw) return 3;
  const { keepMs, agingMs, history, task } = changes;
  return [keepMs, agingMs, history, isObject(task) ? task['attemptTimeoutMs'] : undefined].some((value) => (value ?? null) !== null)
    ? 6
    : 3;
}

/** The changes with each unit spelled as the budget has it. Otherwise `usd` would be a second limit beside `USD`. */
function inKnownUnits(changes: Readonly<Record<string, unknown>>, before: QueueSettings): unknown {
  const { budget } = changes;
  if (!isObject(budget) || !isObject(budget['units'])) return changes;
  const known = Object.keys(before.budget?.units ?? {});
  const units = new Map<string, unknown>();
  for (const [given, change] of Object.entries(budget['units'])) {
    const unit = known.includes(given) ? given : ([...known, ...units.keys()].find((each) => isSameUnit(each, given)) ?? given);
    units.set(unit, units.has(unit) ? patched(units.get(unit), change, 1) : change);
  }
  return { ...changes, budget: { ...budget, units: objectOf([...units]) } };
}

function settingsAfter(before: QueueSettings, patch: string, version: number): QueueSettings | Flaw {
  const changes = patchField.read([patch], 0);
  if (changes instanceof Flaw) return changes;
  const field = version < versionWith.deadTasksStay ? earlierSettingsField : settingsField;
  const settings = field.read([patched(before, version < versionWith.caselessUnits ? changes : inKnownUnits(changes, before), 5)], 0);
  if (settings instanceof Flaw) return settings;
  const { intake, budget } = settings;
  return {
    ...settings,
    // Submissions come in bunches, so a whole period's worth may come at once.
    intake: intake && { ...intake, burst: intake.burst ?? Math.min(intake.count, queueBounds.burst) },
    budget: budget?.perMs === undefined && Object.keys(budget?.units ?? {}).length === 0 ? undefined : budget,
  };
}
