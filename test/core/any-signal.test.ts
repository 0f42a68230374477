import { getEventListeners } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { anySignal } from '../../src/core/abort-signals.ts';

describe('anySignal', () => {
  it('aborts with the reason of the first source, also of one that has aborted before', () => {
    const first = new AbortController();
    const second = new AbortController();
    const any = anySignal(first.signal, second.signal);
    expect(any.aborted).to.equal(false);

    second.abort('second');
    first.abort('first');

    expect(any.reason).to.equal('second');
    expect(anySignal(new AbortController().signal, first.signal).reason).to.equal('first');
  });

  it('leaves nothing at a lasting source once another has aborted', () => {
    const lasting = new AbortController();
    const brief = new AbortController();
    anySignal(lasting.signal, brief.signal);

    brief.abort();

    expect(getEventListeners(lasting.signal, 'abort')).to.deep.equal([]);
  });

  it('is collected with its sources, although it has a listener @slow', async () => {
    setFlagsFromString('--expose-gc');
    const weak = new WeakRef(anySignal(new AbortController().signal, new AbortController().signal));
    weak.deref()?.addEventListener('abort', () => {});

    await turn();
    runInNewContext('gc')();

    expect(weak.deref()).to.equal(undefined);
  });
});
