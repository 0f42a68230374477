import { expect } from 'chai';
import { failure } from '../../../src/core/errors.ts';
import type { CommandResult } from '../../../src/state/results.ts';
import { ClientHistory, keysOutput, taskOutput, taskRead } from '../../../sim/clients/client-history.ts';
import { Violation } from '../../../sim/violation.ts';
import { appliedCommand, node } from '../invariants/support.ts';

/** A history with a clock that advances by one with every step. */
class Story {
  #us = 0;
  readonly history = new ClientHistory(() => ++this.#us);

  put(value: string) {
    return this.history.keys(0, ['k'], { k: { kind: 'put', value } }, `put ${value}`);
  }

  get() {
    return this.history.keys(1, ['k'], { k: { kind: 'get' } }, undefined);
  }

  /** The write is applied. */
  applied(index: number, value: string): void {
    const told = appliedCommand(index, { op: 'PutKey', key: 'k', value, ifVersion: undefined }, []);
    this.history.onCommand(node({}), { ...told, result: { ok: true, index, value: { kind: 'key', version: index } } });
  }

  write(index: number, value: string): void {
    const open = this.put(value);
    open.sent = 1;
    this.applied(index, value);
    open.answered({ k: { kind: 'written', version: index } });
  }
}

const seen = (value: string, version: number) => ({ k: { kind: 'value' as const, value, version } });
const missing = { k: { kind: 'missing' as const } };

describe('simulator: histories of clients', () => {
  it('accepts reads that see earlier writes', () => {
    const story = new Story();

    story.write(1, 'a');
    story.get().answered(seen('a', 1));

    expect(() => story.history.atEnd()).not.to.throw();
  });

  it('rejects a read that misses an earlier acknowledged write', () => {
    const story = new Story();

    story.write(1, 'a');
    story.get().answered(missing);

    expect(() => story.history.atEnd()).to.throw(Violation, /^linearizable: [^]*get/);
  });

  it('lets an unanswered write take effect where the log says, and nowhere else', () => {
    const story = new Story();
    const open = story.put('a');
    const early = story.get();

    story.applied(1, 'a');
    open.failed(failure('timeout', ''));
    early.answered(missing);
    story.get().answered(seen('a', 1));
    story.history.atEnd();
    story.get().answered(missing);

    expect(() => story.history.atEnd()).to.throw(Violation, /^linearizable: /);
  });

  it('knows that a write which no node applied was never seen', () => {
    const story = new Story();

    story.put('a').failed(failure('outcome_unknown', ''));
    story.get().answered(seen('a', 1));

    expect(() => story.history.atEnd()).to.throw(Violation, /^linearizable: /);
  });

  it('refuses an answer that no log has given', () => {
    const story = new Story();

    story.put('a').answered({ k: { kind: 'written', version: 1 } });

    expect(() => story.history.atEnd()).to.throw(Violation, /was answered, but no node has applied it/);
  });

  it('accepts a write that was definitely rejected for one client, while another got no answer to the same request', () => {
    const story = new Story();
    const unheard = story.put('a');
    unheard.sent = 1;
    const refused = story.put('a');
    refused.sent = 1;
    refused.failed(failure('no_quorum', ''));
    story.applied(7, 'a');

    story.history.atEnd();
  });

  it('rejects a write that was definitely rejected and yet applied', () => {
    const story = new Story();
    const open = story.put('a');

    open.sent = 1;
    open.failed(failure('no_quorum', ''));
    story.applied(1, 'a');

    expect(() => story.history.atEnd()).to.throw(Violation, /^refused-is-not-done: /);
  });

  it('judges a thousand unanswered writes at once', () => {
    const story = new Story();
    for (let index = 1; index <= 1000; index++) story.put(`${index}`);

    for (let index = 1; index <= 1000; index++) {
      if (index % 2 === 0) story.applied(index, `${index}`);
      else story.get().answered(index === 1 ? missing : seen(`${index - 1}`, index - 1));
    }

    story.history.atEnd();
    expect(story.history.gaveUp).to.equal(0);
  });

  it('extracts the state of a key or a task from an answer, if the answer has it', () => {
    const refused = (code: Parameters<typeof failure>[0], data = {}): CommandResult => ({
      ok: false,
      index: 5,
      failure: failure(code, '', data),
    });
    const fenced = { fence: 7, state: 'retry_wait' };

    const ofKeys = (result: CommandResult) => keysOutput(result, { k: { kind: 'delete' }, l: { kind: 'put', value: 'v' } });
    expect(ofKeys(refused('not_found'))).to.deep.equal(missing);
    expect(ofKeys(refused('version_mismatch', { key: 'l', version: 3 }))).to.deep.equal({ l: { kind: 'version_mismatch', version: 3 } });
    expect(ofKeys(refused('overloaded'))).to.equal(undefined);
    expect(ofKeys({ ok: true, index: 5, value: { kind: 'key', version: 5 } })).to.deep.equal({
      k: { kind: 'absent', index: 5 },
      l: { kind: 'written', version: 5 },
    });
    expect(taskOutput(refused('stale_fence', fenced), { kind: 'read' })).to.deep.equal({ kind: 'stale_fence', phase: 'pending', fence: 7 });
    expect(taskOutput(refused('overloaded'), { kind: 'read' })).to.equal(undefined);
    expect(taskRead(undefined)).to.deep.equal({ kind: 'unknown_task' });
  });
});
