import { expect } from 'chai';
import type { Entry } from '../../../src/raft/messages.ts';
import { nodeHashes } from '../../../src/crypto/node.ts';
import { type ChainHead, genesisChain, nextChain } from '../../../src/replica/audit/log-chain.ts';
import { nodeKeys, signHead } from '../../../src/replica/audit/log-head.ts';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { signingKey } from '../../../src/crypto/node.ts';
import { type ChainedEntry, KeptEntries, TrailCheck } from '../../../src/replica/audit/trail.ts';

const cluster = 'audited';
const start: ChainHead = { index: 0, chain: genesisChain(nodeHashes, cluster) };
const seed = new Uint8Array(32).fill(1);
const keys = nodeKeys(seed);
const member = nodeId(peerIdOf(signingKey(seed).publicKey));

/** Entries of two commands each, chained. */
function chained(texts: readonly string[]): readonly ChainedEntry[] {
  let { chain } = start;
  return texts.map((text, i) => {
    const entry: Entry = { index: 2 * i + 2, term: 1, kind: 'command', count: 2, data: new TextEncoder().encode(text) };
    chain = nextChain(nodeHashes, chain, entry);
    return { ...entry, chain };
  });
}

/** What is wrong with the entries and the member's signature of the last. */
function flaws(entries: readonly ChainedEntry[], signed: ChainHead): readonly string[] {
  const check = new TrailCheck(keys, cluster, start);
  const all = [...entries.map((entry) => check.entry(entry)), check.signature(signHead(keys, cluster, member, signed))];
  return all.filter((flaw) => flaw !== undefined);
}

describe('replica: the log for auditors', () => {
  const honest = chained(['a', 'b', 'c']);
  const end = honest[2] ?? start;

  it('fits its chain and the signatures of members', () => {
    expect(flaws(honest, end)).to.deep.equal([]);
  });

  it('takes no entry without commands, which would seem to be signed like the one before it', () => {
    const entry: Entry = { index: end.index, term: 1, kind: 'command', count: 0, data: new Uint8Array(1) };
    const check = new TrailCheck(keys, cluster, end);

    expect(check.entry({ ...entry, chain: nextChain(nodeHashes, end.chain, entry) })).to.equal('entry 6 does not follow entry 6');
  });

  it('shows the first entry that was changed, left out, or put in', () => {
    const changed = honest.map((entry) => (entry.index === 4 ? { ...entry, data: new Uint8Array(1) } : entry));

    expect(flaws(changed, end)[0]).to.equal('entry 4 does not fit the hash chain: it was changed');
    expect(flaws(honest.toSpliced(1, 1), end)[0]).to.equal('entry 6 does not follow entry 2');
    expect(flaws(honest.toSpliced(1, 0, ...honest.slice(0, 1)), end)[0]).to.equal('entry 2 does not follow entry 2');
  });

  it('does not fit the signatures if it was changed and chained again', () => {
    expect(flaws(chained(['a', 'B', 'c']), end)).to.deep.equal([
      `${member} has signed another log up to entry 6: an entry after 0 was changed`,
    ]);
  });

  it('is kept up to a limit, and says where it begins', () => {
    const kept = new KeptEntries(start);
    const large = chained(Array.from({ length: 40 }, (_, i) => String(i).padEnd(2 ** 20)));

    for (const entry of large) kept.push(entry);

    const { after, entries } = kept.after(0);
    expect(entries).to.deep.equal(large.slice(after.index / 2, after.index / 2 + 1));
    expect(after).to.deep.equal({ index: 18, chain: large[8]?.chain });
    expect(kept.after(78).entries).to.deep.equal(large.slice(39));
    expect(kept.after(80)).to.deep.equal({ after: { index: 80, chain: large[39]?.chain }, entries: [] });
  });
});
