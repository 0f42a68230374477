import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { lendFile } from '../../../daemon/cli/code-cache.ts';

describe('daemon: a lent file', () => {
  const url = new URL(import.meta.url);

  it('has all its bytes while it is used, and takes no memory afterwards', () => {
    const { text, memory } = lendFile(url, (bytes) => ({ text: bytes.toString(), memory: bytes.buffer }));

    expect(text).to.equal(readFileSync(url, 'utf8'));
    expect(memory.byteLength).to.equal(0);
  });
});
