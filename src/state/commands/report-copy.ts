import { command } from '../command.ts';
import { reportKinds } from '../copies.ts';
import { oneOf, text, whole } from '../field.ts';
import { done } from '../apply-context.ts';

/** Notes that a copy was saved or drilled, so that every node can tell Prometheus when that last happened. */
export const reportCopy = command({
  op: 'ReportCopy',
  number: 72,
  since: 5,
  fields: { kind: oneOf(reportKinds), index: whole(0), stateHash: text(0, 64), tookMs: whole(0), ageMs: whole(0) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ copies, ts }, { kind, index, stateHash, tookMs, ageMs }) {
    copies.set(kind, { ts, index, stateHash, tookMs, ageMs });
    if (kind === 'drill') copies.delete('failure');
    return done;
  },
});
