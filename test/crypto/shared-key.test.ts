import { mock } from 'node:test';
import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { createKey, isShareOf, splitKey } from '../../src/crypto/shared-key.ts';

describe('crypto: a key in shares', () => {
  afterEach(() => mock.restoreAll());

  it('gives a share, and not the key, to a node whose hash begins with 64 zero bits', () => {
    const key = createKey();
    const liar = nodeId('liar');
    const split = splitKey(key, 2);
    mock.method(nodeHashes, 'sha256', () => new Uint8Array(32));

    expect(split.shareOf(liar)).not.to.deep.equal(key);
    expect(isShareOf(split.commits, liar, split.shareOf(liar))).to.equal(true);
  });
});
