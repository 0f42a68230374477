import { taskArgument } from '../../core/ids.ts';
import { isTerminal } from '../task.ts';
import { quoted, spanText, type TaskGate, whereText } from './gate.ts';

/** Predecessors that an explanation names. */
const maxNamed = 3;

/** Closed while a predecessor has not succeeded. */
export const afterGate: TaskGate = {
  name: 'after',
  isClosed: (_tables, { extras }) => (extras?.waitsFor?.length ?? 0) > 0,
  why({ tasks }, { id, extras }, ts) {
    const all = (extras?.waitsFor ?? []).flatMap((each) => tasks.get(each) ?? []);
    const failed = all.find(({ state }) => isTerminal(state) && state !== 'succeeded');
    if (failed !== undefined) {
      const ended = failed.state === 'dead' ? 'died' : failed.state === 'expired' ? 'expired' : 'was cancelled';
      return {
        detail: `${failed.id} ${ended} ${spanText(ts - (failed.endedTs ?? ts))} ago${quoted(': ', failed.error)}`,
        next: `quorate task retry ${taskArgument(failed.id)}, or quorate task open ${taskArgument(id)} --gate after`,
      };
    }
    const named = all.slice(0, maxNamed).map((each) => `${each.id} (${whereText(each, ts)})`);
    return { detail: `waits for ${named.join(', ')}${all.length > maxNamed ? ` and ${all.length - maxNamed} more` : ''}` };
  },
};
