import { isObject } from '../../core/object-of.ts';
import { isSameRate, underRate } from '../../tasks/bucket.ts';
import { periodEndTs } from '../../tasks/gates/budget.ts';
import { newQueue, type QueueSettings } from '../../tasks/queues.ts';
import { emitQueue } from '../../tasks/task-machine.ts';
import { noteFill } from '../../tasks/transitions.ts';
import { maxNameLength, maxNoteLength, queueBounds } from '../bounds.ts';
import { command } from '../command.ts';
import { flag, Flaw, name, optional, plain, text } from '../field.ts';
import { json, patched } from '../json-field.ts';
import { done, refused } from '../machine.ts';
import { settingsField } from '../work-fields.ts';

/** Creates a queue, or changes the settings that the patch names. It never changes what the queue has counted. */
export const putQueue = command({
  op: 'PutQueue',
  number: 42,
  since: 3,
  fields: {
    queue: name(),
    patch: text(2, 32 * 1024),
    paused: optional(flag),
    /** The person who pauses it, and why. */
    who: optional(text(1, maxNameLength)),
    reason: optional(text(1, maxNoteLength)),
  },
  apply(machine, { queue: id, patch, paused, who, reason }) {
    const { queues, limits, ts, by } = machine;
    const queue = queues.get(id) ?? newQueue(id);
    if (!queues.has(id) && queues.size >= limits.maxQueues)
      return refused('overloaded', `there are ${limits.maxQueues} queues; delete some`);
    const settings = settingsAfter(queue.settings, patch);
    if (settings instanceof Flaw) return refused('invalid_argument', settings.detail);
    const wasPaused = queue.pause !== undefined;
    // Tasks that came together beyond the burst are still being paid off.
    const keepsIntake = machine.version >= 5 && isSameRate(queue.settings.intake, settings.intake);
    const spentUntilTs = (queue.settings.budget && periodEndTs(queue.settings.budget, queue.spentTs)) ?? Infinity;
    // Without periods, the spending of one that has ended would count again, and forever.
    if (machine.version >= 5 && settings.budget?.perMs === undefined && spentUntilTs <= ts) queue.spent = new Map();
    queues.set(id, queue);
    queue.settings = settings;
    queue.rateUs = underRate(settings.rate, queue.rateUs, ts);
    if (!keepsIntake) queue.intakeUs = underRate(settings.intake, queue.intakeUs, ts);
    if (paused !== undefined) queue.pause = paused ? { by: who ?? by, reason, ts } : undefined;
    emitQueue(machine, id, (paused ?? wasPaused) === wasPaused ? 'set' : wasPaused ? 'resumed' : 'paused');
    noteFill(machine, id);
    return done;
  },
});

const patchField = json(Infinity, plain(isObject, 'an object'));

function settingsAfter(before: QueueSettings, patch: string): QueueSettings | Flaw {
  const changes = patchField.read([patch], 0);
  const settings = changes instanceof Flaw ? changes : settingsField.read([patched(before, changes, 5)], 0);
  if (settings instanceof Flaw) return settings;
  const { intake, budget } = settings;
  return {
    ...settings,
    // Submissions come in bunches, so a whole period's worth may come at once.
    intake: intake && { ...intake, burst: intake.burst ?? Math.min(intake.count, queueBounds.burst) },
    budget: budget?.perMs === undefined && Object.keys(budget?.units ?? {}).length === 0 ? undefined : budget,
  };
}
