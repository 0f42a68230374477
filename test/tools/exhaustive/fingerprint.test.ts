import { expect } from 'chai';
import { defined } from '../../../src/core/assert.ts';
import { Script } from '../../support/raft/transcript.ts';
import type { TranscriptNode } from '../../support/raft/transcript-node.ts';
import { Fingerprints } from '../../../tools/exhaustive/fingerprint.ts';
import { openBuild } from '../../../tools/exhaustive/open-build.ts';

function leaderIn(script: Script): { readonly node: TranscriptNode; readonly prints: Fingerprints<TranscriptNode> } {
  for (const command of ['nodes 3', 'campaign 1', 'stabilize', 'propose 1 a']) script.run(command);
  const node = defined(script.nodes[0], 'there are three nodes');
  return { node, prints: new Fingerprints([node.options, node.surroundings]) };
}

describe('raft: fingerprints of the exhaustive check', () => {
  it('tells apart values that look alike', () => {
    class Named {
      readonly a = 1;
    }
    const shared = new Named();
    const values = [
      1,
      '1',
      true,
      undefined,
      null,
      [],
      [[]],
      [1],
      [[1], 2],
      [[1, 2]],
      {},
      { a: 1 },
      { b: 1 },
      { a: undefined },
      new Named(),
      new Set([1, 2]),
      new Set([2, 1]),
      new Map([[1, 2]]),
      new Map([[2, 1]]),
      Uint8Array.of(1),
      Uint8Array.of(1, 0),
      [shared, shared],
      [shared, new Named()],
    ];
    const prints = new Fingerprints<{ readonly value: unknown }>([]);

    const written = values.map((value) => prints.of({ value }));

    expect(new Set(written).size).to.equal(values.length);
    expect(written.map((print) => prints.revive(print).value)).to.deep.equal(values);
    expect(written.map((print) => prints.of(prints.revive(print)))).to.deep.equal(written);
  });

  it('refuses whatever could hide state', () => {
    const hiding = [() => 1, new WeakMap(), new Date(0), { [Symbol('hidden')]: 1 }, Object.defineProperty({}, 'hidden', { value: 1 })];

    for (const value of hiding) expect(() => new Fingerprints([]).of({ value })).to.throw(TypeError, 'could hide state');
  });

  it('refuses a node whose fields are still private', () => {
    const { node, prints } = leaderIn(new Script());

    expect(() => prints.of(node)).to.throw(TypeError, 'could hide state');
  });

  it('sees a private field that no method of Raft shows', async () => {
    const { node, prints } = leaderIn(new (await openBuild()).Script());
    const before = prints.of(node);
    const other = prints.revive(before);

    other.raft.setRandomizedElectionTimeout(17);

    expect(other.raft.status()).to.deep.equal(node.raft.status());
    expect(prints.of(other)).not.to.equal(before);
    expect(prints.of(node)).to.equal(before);
  });
});
