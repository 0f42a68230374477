import { expect } from 'chai';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import { WorkLog } from '../../support/state/work-log.ts';
import { dispatchParts } from '../support.ts';

/** The states of a task with a timeout of 5 s, after each of these times between two patrols. */
function statesAfter(gapsMs: readonly number[], countPauses = false): readonly unknown[] {
  const log = new WorkLog();
  log.submit('t', { attemptTimeoutMs: 5000 });
  log.starts('t');
  log.begin('t');
  const dispatch = new Dispatch(dispatchParts({ countPauses }));
  dispatch.begin(log.state, 0);
  return gapsMs.map((ms) => {
    log.ts += ms;
    // The monotonic clock of a suspended machine stands still.
    dispatch.maintain(log.state, log.ts, 0, (command) => void log.must(command));
    return log.stateOf('t');
  });
}

describe('replica: a pause of the whole cluster', () => {
  it('leaves an attempt the time that it had before', () => {
    expect(statesAfter([2000, 45_000, 1000, 8 * 3_600_000, 1999, 1]).slice(-2)).to.deep.equal(['running', 'retry_wait']);
  });

  it('counts towards the timeout with count-pauses', () => {
    expect(statesAfter([2000, 45_000], true)).to.deep.equal(['running', 'retry_wait']);
  });
});
