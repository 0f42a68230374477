import { landingLimits, landingType } from '../../core/landing.ts';
import { keepRecord } from '../../tasks/keeping.ts';
import { digestLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, taskName, text, whole } from '../field.ts';
import { holding, isRefusal } from '../holding.ts';
import { done, refused, unknownTask } from '../apply-context.ts';
import { writableTask } from '../saving.ts';

/**
 * The holder of a landing adds to the history of a change how far that has come. The change's task may have left the
 * state, so the node that takes the request names all that a record needs.
 */
export const noteLanding = command({
  op: 'NoteLanding',
  number: 129,
  since: 7,
  fields: {
    ...holding,
    change: taskName,
    createdIndex: whole(0),
    queue: name(),
    commit: text(1, digestLength),
    /** JSON, which `apply` doesn't read. */
    note: text(1, landingLimits.noteLength),
  },
  growth: 'little',
  subject: (held) => ({ held: [held] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { change: id, createdIndex, queue, commit, note, ...held }) {
    const landing = writableTask(context, held);
    if (isRefusal(landing)) return landing;
    if (landing.type !== landingType) return refused('invalid_argument', `task ${landing.id} is no landing`);
    // An erasure hides only earlier records, so a late note would outlast it.
    if ((context.history.erasures.get(id)?.index ?? 0) > createdIndex) return unknownTask(id);
    keepRecord(context, { id, createdIndex, queue }, { kind: 'landing', commit, note });
    return done;
  },
});
