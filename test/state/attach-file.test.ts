import { expect } from 'chai';
import { fileBounds } from '../../src/state/bounds.ts';
import type { CommandOf } from '../../src/state/commands.ts';
import { t1 } from '../support/state/log.ts';
import { settings, WorkLog } from '../support/state/work-log.ts';

function running() {
  const log = new WorkLog();
  log.submit(t1);
  log.starts(t1);
  const piece = (name: string, fields: Partial<CommandOf<'AttachFile'>> = {}): CommandOf<'AttachFile'> => ({
    op: 'AttachFile',
    ...log.holding(t1),
    name,
    size: 2,
    sha256: 'a'.repeat(64),
    offset: 0,
    bytes: Uint8Array.of(7),
    ...fields,
  });
  return { log, piece };
}

describe('state: attached files', () => {
  it('are 16 at most, also after a snapshot, and the next attempt begins with none', () => {
    const { log, piece } = running();

    for (let at = 0; at < fileBounds.count; at++) log.must(piece(`f${at}`));
    log.restore();

    expect(log.refusal(piece('more'))).to.equal('too_large');
    expect(log.apply(piece('f0', { offset: 1 })).ok).to.equal(true);
    log.must({ op: 'ReleaseTask', ...log.holding(t1) });
    log.starts(t1);
    expect(log.apply(piece('more')).ok).to.equal(true);
  });

  it('are refused with their first piece beyond 32 MiB, and a repeat neither counts nor makes a record', () => {
    const { log, piece } = running();

    for (const name of 'abcdabcd') log.must(piece(name, { size: fileBounds.bytes }));

    expect(log.refusal(piece('e'))).to.equal('too_large');
    expect(log.state.history.to).to.equal(4);
  });

  it('need the current fence of a held task, in a queue that keeps all', () => {
    const { log, piece } = running();

    expect(log.refusal(piece('a', { fence: 1 }))).to.equal('stale_fence');
    expect(log.refusal(piece('a', { offset: 1 }))).to.equal('wrong_state');
    log.must(settings('default', { history: 'failures' }));
    expect(log.refusal(piece('a'))).to.equal('wrong_state');
    log.must(settings('default', { history: 'all' }));
    log.complete(t1);
    expect(log.refusal(piece('a'))).to.equal('wrong_state');
  });
});
