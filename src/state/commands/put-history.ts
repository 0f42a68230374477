import { historyKeepMs } from '../../tasks/history-table.ts';
import { command } from '../command.ts';
import { optional, whole } from '../field.ts';
import { done } from '../apply-context.ts';

/** Changes the given settings of the history. The floor only rises, to the present at most. */
export const putHistory = command({
  op: 'PutHistory',
  number: 79,
  since: 6,
  fields: { keepMs: optional(whole(historyKeepMs.min, historyKeepMs.max)), floorTs: optional(whole(0)) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ history, index, ts }, { keepMs = history.keepMs, floorTs = 0 }) {
    history.keepMs = keepMs;
    if (floorTs <= history.floorTs) return done;
    history.floorTs = Math.min(floorTs, ts);
    history.erasedIndex = index;
    history.forgetErasures(history.floorTs);
    return done;
  },
});
