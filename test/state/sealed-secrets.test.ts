import { expect } from 'chai';
import { peerIdOf } from '../../src/byzantine/encoding/peer-id.ts';
import { nodeId } from '../../src/core/ids.ts';
import { signingKey } from '../../src/crypto/node.ts';
import type { SealedShare, SealedValue } from '../../src/crypto/sealed-records.ts';
import { textOfBytes } from '../../src/crypto/sealed-value.ts';
import type { CommandOf } from '../../src/state/commands.ts';
import type { GuardedCommand } from '../../src/state/enact.ts';
import { handedText, type SecretOpening, sealKeyText, splitText, takenText } from '../../src/state/secrets.ts';
import { ClusterState } from '../../src/state/state.ts';
import { decodeSnapshot, encodeSnapshot } from '../../src/wire/snapshot.ts';
import { Log, startTs } from '../support/state/log.ts';

const nodeOf = (number: number) => {
  const { publicKey, sign } = signingKey(new Uint8Array(32).fill(number));
  return { id: nodeId(peerIdOf(publicKey)), sign };
};
const nodes = [1, 2, 3, 4].map(nodeOf);
const n5 = nodeOf(5);
type Node = (typeof nodes)[number];
const [n1, n2, n3, n4] = nodes as [Node, Node, Node, Node];
const text = (letter: string): string => letter.repeat(43);

function keyOf({ id: node, sign }: Node, generation: number, key = text('k')): CommandOf<'PutSealKey'> {
  const record = { node, generation, key };
  return { op: 'PutSealKey', ...record, signature: textOfBytes(sign(sealKeyText(record))) };
}

const sealed = (fields: Partial<CommandOf<'SealSecret'>> = {}): CommandOf<'SealSecret'> => ({
  op: 'SealSecret',
  name: 's',
  after: 0,
  commits: [text('c'), text('d')],
  ciphertext: 'x',
  shares: [n1, n2].map(({ id: node }) => ({ node, generation: 1, sealed: 's' })),
  ...fields,
});

let seq = 0;
const approval = (payload: object, proposal = `p${++seq}`): GuardedCommand => ({
  proposal,
  kind: 'secret-unlock',
  subject: 'secret:s',
  payload: JSON.stringify(payload),
  payloadDigest: 'd',
  epoch: 0,
  proposer: 1,
  proposerSeq: ++seq,
  notAfterMs: startTs + 3_600_000,
});

/** Of another value. */
const other = [text('e'), text('f')];

function handing({ id: node, sign }: Node, proposal: string): CommandOf<'HandShare'> {
  const share = { node, sealed: 'sealed' };
  return { op: 'HandShare', name: 's', proposal, ...share, signature: textOfBytes(sign(handedText(sealed(), proposal, share))) };
}

const sharesOf = (some: readonly Node[], share = 's'): SealedShare[] =>
  some.map(({ id: node }) => ({ node, generation: 1, sealed: share }));

function splitting({ id: node, sign }: Node, to: readonly Node[] = nodes): CommandOf<'SplitShare'> {
  const split = { node, commits: [text('p'), text('q')], shares: sharesOf(to, 'part') };
  return { op: 'SplitShare', name: 's', ...split, signature: textOfBytes(sign(splitText(sealed(), split))) };
}

/** The commitments of the new polynomial. */
const moved = [text('c'), text('n')];

function taking({ id: node, sign }: Node, splits: readonly CommandOf<'SplitShare'>[], commits = moved): CommandOf<'TakeShare'> {
  const share = { node, commits, sealed: 'new' };
  const from = splits.map((split) => split.node);
  return { op: 'TakeShare', name: 's', from, ...share, signature: textOfBytes(sign(takenText(splits, share))) };
}

class SecretLog extends Log {
  /** The code of the refusal, or `done`. */
  enact(command: GuardedCommand): string {
    this.index += 1;
    const result = this.state.enact(this.index, this.ts, command, this.events);
    return result.ok ? 'done' : result.failure.code;
  }

  get openings(): readonly SecretOpening[] {
    return this.state.secrets.sealed('s')?.openings ?? [];
  }

  get value(): SealedValue | undefined {
    return this.state.secrets.sealed('s')?.value;
  }
}

describe('state: sealed secrets', () => {
  it("keeps the newest key of a node, and only under the node's signature", () => {
    const log = new SecretLog();

    log.must(keyOf(n1, 2));

    expect(log.refusal(keyOf(n1, 2, text('l')))).to.equal('version_mismatch');
    expect(log.refusal({ ...keyOf(n1, 3), key: text('l') })).to.equal('invalid_argument');
    expect(log.refusal({ ...keyOf(n1, 3), node: n2.id })).to.equal('invalid_argument');
    log.later(10_000);
    log.must(keyOf(n1, 3, text('m')));
    expect(log.state.secrets.keyOf(n1.id)).to.include({ generation: 3, key: text('m') });
  });

  it('takes the second key of a node at once, and each further one after a pause that doubles', () => {
    const log = new SecretLog();
    log.must(keyOf(n1, 1));

    const seconds = [2, 3, 4, 5].map((generation) => {
      const before = log.ts;
      while (!log.apply(keyOf(n1, generation)).ok) log.later(1000);
      return (log.ts - before) / 1000;
    });

    expect(seconds).to.deep.equal([0, 10, 20, 40]);
  });

  it('takes a value for the version that it replaces, and a repeat once', () => {
    const log = new SecretLog();

    const first = log.must(sealed());

    expect(log.must(sealed())).to.deep.equal(first);
    expect(log.refusal(sealed({ commits: other }))).to.equal('version_mismatch');
    expect(log.refusal(sealed({ after: 1, commits: [...other, text('f')] }))).to.equal('invalid_argument');
    expect(log.must(sealed({ after: 1, commits: other }))).to.deep.equal({ kind: 'key', version: log.index });
  });

  it('an approval names the version, the value and the recipient; one of them is not enough', () => {
    const log = new SecretLog();
    log.must(sealed());
    const right = { version: 1, commit: text('c'), to: text('t') };

    const codes = [{ ...right, version: 2 }, { ...right, commit: text('d') }, { ...right, to: undefined }, { version: 1 }, right].map(
      (payload) => log.enact(approval(payload)),
    );

    expect(codes).to.deep.equal(['version_mismatch', 'invalid_argument', 'invalid_argument', 'invalid_argument', 'done']);
    expect(log.openings).to.have.length(1);
  });

  it('a node that reads a snapshot has the same state, also after an approval for half of a surrogate pair', () => {
    const log = new SecretLog();
    log.must(sealed());

    log.enact(approval({ version: 1, commit: text('c'), to: text('\ud800') }));

    const restored = ClusterState.restore(decodeSnapshot(encodeSnapshot(log.state.snapshot(), 4096)));
    expect(restored.hash()).to.equal(log.state.hash());
  });

  it('takes one share of each holder, signed by it, until the time is up', () => {
    const log = new SecretLog();
    log.must(sealed());
    log.enact(approval({ version: 1, commit: text('c'), to: text('t'), forMs: 1000 }, 'p'));

    log.must(handing(n1, 'p'));
    log.must(handing(n1, 'p'));

    expect(log.openings.map(({ shares }) => shares)).to.deep.equal([[{ node: n1.id, sealed: 'sealed' }]]);
    expect(log.refusal(handing(n3, 'p'))).to.equal('invalid_argument');
    expect(log.refusal({ ...handing(n1, 'p'), node: n2.id })).to.equal('invalid_argument');
    expect(log.refusal(handing(n2, 'other'))).to.equal('not_found');
    log.later(1000);
    log.tick();
    expect(log.openings).to.deep.equal([]);
    expect(log.refusal(handing(n2, 'p'))).to.equal('not_found');
  });

  it('a new value ends the approvals of the old one', () => {
    const log = new SecretLog();
    log.must(sealed());
    log.enact(approval({ version: 1, commit: text('c'), to: text('t') }, 'p'));

    log.must(sealed({ after: 1, commits: other }));

    expect(log.openings).to.deep.equal([]);
  });

  it('gets new shares once N - F members have theirs, from the splits of F + 1 holders', () => {
    const log = new SecretLog();
    log.must(sealed());
    log.enact(approval({ version: 1, commit: text('c'), to: text('t') }, 'p'));
    log.must(handing(n1, 'p'));
    const first = splitting(n1);
    const second = splitting(n2);
    const splits = [first, second];

    log.must(first);
    expect(log.refusal(taking(n3, [first]))).to.equal('invalid_argument');
    log.must(second);
    log.must(taking(n1, splits));
    log.must(taking(n3, splits));
    log.must(taking(n3, splits));
    expect(log.value?.commits).to.deep.equal(sealed().commits);
    log.must(taking(n4, splits));

    expect(log.value).to.include({ ciphertext: 'x' });
    expect(log.value?.commits).to.deep.equal(moved);
    expect(log.value?.shares.map((share) => share.sealed)).to.deep.equal(['new', '', 'new', 'new']);
    expect(log.openings.map(({ shares }) => shares)).to.deep.equal([[]]);
    expect(log.refusal(handing(n1, 'p')), 'a share of the old polynomial').to.equal('invalid_argument');
    log.must(taking(n2, splits));
    expect(log.value?.shares.map((share) => share.sealed)).to.deep.equal(['new', 'new', 'new', 'new']);
    expect(log.state.secrets.sealed('s')?.splits).to.deep.equal([]);
    expect(log.refusal(first), 'repeated').to.equal('invalid_argument');
  });

  it('takes splits only from holders, and new shares only from members, under their signatures', () => {
    const log = new SecretLog();
    log.must(sealed());
    const splits = [splitting(n1), splitting(n2)];

    expect(log.refusal(splitting(n3))).to.equal('invalid_argument');
    expect(log.refusal({ ...splitting(n1), node: n2.id })).to.equal('invalid_argument');
    expect(log.refusal(splitting(n1, [n1, n2])), 'for those who have shares').to.equal('wrong_state');
    expect(log.refusal(taking(n3, splits)), 'before the splits').to.equal('not_found');
    for (const split of splits) log.must(split);
    expect(log.refusal({ ...taking(n3, splits), node: n4.id })).to.equal('invalid_argument');
    log.must(splitting(n2, [n2, n3, n4]));
    expect(log.refusal(taking(n3, splits)), 'from splits for different members').to.equal('invalid_argument');
  });

  it('no member that has its share ends the splits of the others', () => {
    const log = new SecretLog();
    log.must(sealed());
    const splits = [splitting(n1), splitting(n2)];
    for (const split of splits) log.must(split);

    expect(log.refusal(taking(n2, splits.slice(0, 1), [...sealed().commits]))).to.equal('wrong_state');

    for (const node of [n1, n3, n4]) log.must(taking(node, splits));
    expect(log.value?.commits).to.deep.equal(moved);
  });

  it('keeps a bounded number of shares that a node takes', () => {
    const log = new SecretLog();
    const all = [n1, n2, n3, n4];
    log.must(sealed({ shares: sharesOf(all) }));
    const others = [n1, n2, n3];
    const splits = all.map((node) => splitting(node, others));
    for (const split of splits) log.must(split);

    const pairs = splits.flatMap((one, i) => splits.slice(i + 1).map((two) => [one, two]));
    const triples = splits.map((left) => splits.filter((one) => one !== left));
    const results = [...pairs, ...triples].map((some) => (log.apply(taking(n1, some)).ok ? 'taken' : 'refused'));

    expect(results).to.deep.equal([...Array<string>(8).fill('taken'), 'refused', 'refused']);
  });

  it('is the same after a snapshot', () => {
    const log = new SecretLog();
    log.must(keyOf(n1, 1));
    log.must(sealed());
    log.enact(approval({ version: 2, commit: text('c'), to: text('t') }, 'p'));
    log.must(handing(n1, 'p'));
    const splits = [splitting(n1), splitting(n2)];
    for (const split of splits) log.must(split);
    log.must(taking(n3, splits));

    const restored = ClusterState.restore(log.state.snapshot());

    expect(restored.secrets.get('s')).to.deep.equal(log.state.secrets.get('s'));
    expect(restored.secrets.keyOf(n1.id)).to.deep.equal(log.state.secrets.keyOf(n1.id));
    expect(restored.hash()).to.equal(log.state.hash());
  });

  it('says why a secret has to be stored again', () => {
    const log = new SecretLog();
    for (const node of nodes) log.must(keyOf(node, 1));
    const shares = nodes.map(({ id: node }) => ({ node, generation: 1, sealed: 's' })).toSorted((a, b) => (a.node < b.node ? -1 : 1));
    log.must(sealed({ shares }));
    const problem = (names: readonly string[] = nodes.map(({ id }) => id)): string | undefined => {
      const { secrets } = log.state;
      const secret = secrets.get('s');
      return secret && secrets.problemOf(secret, new Set(names.map((name) => nodeId(name))));
    };
    const ids = nodes.map(({ id }) => id);

    expect(problem()).to.equal(undefined);
    expect(problem(ids.slice(1))).to.match(/^it is opened by a vote, which takes 4 voters, and there are 3: add voters before/);
    log.must(keyOf(n5, 1));
    expect(problem([...ids.slice(1), n5.id])).to.match(/^its shares are on the way/);
    expect(problem([...ids, 'n5', 'n6'])).to.match(/^only 4 of 6/);
    log.must(keyOf(n1, 2));
    expect(problem()).to.match(/^its shares are on the way/);
    log.must(keyOf(n2, 2));
    log.must(keyOf(n3, 2));
    expect(problem()).to.match(/^1 nodes can help to open it, and it takes 2: store it again/);
    expect(problem(ids.slice(1)), 'more voters would not help').to.match(/^1 nodes can help to open it/);
    log.must({ op: 'PutSecret', name: 's', value: 'hush' });
    expect(problem()).to.match(/^it is in clear text/);
  });
});
