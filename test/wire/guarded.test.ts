import { expect } from 'chai';
import { encodeGuarded } from '../../src/wire/guarded.ts';

describe('wire: guarded entries', () => {
  it('have a buffer of their own, because the log keeps them', () => {
    const data = encodeGuarded({ ts: 0, certificate: new Uint8Array(9), kind: 'force', subject: 'task', payload: '{}' });

    expect(data.buffer.byteLength).to.equal(data.length);
  });
});
