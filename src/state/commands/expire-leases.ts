import { done } from '../apply-context.ts';
import { isHeld } from '../../tasks/task.ts';
import { lose } from '../../tasks/transitions.ts';
import { maxItems } from '../bounds.ts';
import { command } from '../command.ts';
import { list } from '../field.ts';
import { holding } from '../holding.ts';

/** The leader has received no renewal of these leases before they expired. */
export const expireLeases = command({
  op: 'ExpireLeases',
  number: 17,
  fields: { leases: list(maxItems, holding) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  unseats: ({ leases }, { tasks }) => leases.map(({ task }) => tasks.get(task)?.agent),
  apply(context, { leases }) {
    for (const lease of leases) {
      const task = context.tasks.record(lease.task);
      if (task !== undefined && task.fence === lease.fence && isHeld(task.state)) lose(context, task, 'lease_expired');
    }
    return done;
  },
});
