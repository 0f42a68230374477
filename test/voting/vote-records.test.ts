import { expect } from 'chai';
import { digest } from '../../src/byzantine/digest.ts';
import { emptyVoteState } from '../../src/byzantine/ready.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import type { VoteChange, VoteRecord } from '../../src/storage/store.ts';
import {
  bootChange,
  byPolicyChange,
  certificateChange,
  deadlineChange,
  evidenceChange,
  forEpoch,
  forgetByPolicy,
  forgetCertificate,
  forgetRenewal,
  forgetRepeat,
  memoryChanges,
  openVoteStore,
  payloadChange,
  proposalChange,
  renewalChange,
  Renewals,
  repeatChange,
  savedOf,
} from '../../src/voting/vote-records.ts';
import { Electorate, someDigest } from '../support/votes/electorate.ts';
import { Disk } from '../support/votes/vote-network.ts';

describe('node: the records of a vote', () => {
  it('have the latest expiry, which may name more items than the first: a restarted member must not contradict it', () => {
    const electorate = new Electorate(4);
    const signed = electorate.proposal({ items: ['web', 'api'].map((subject) => ({ subject, payloadDigest: someDigest(7) })) });
    const records: VoteRecord[] = [];
    const disk = {
      saveVotes: (changes: readonly VoteChange[]) => {
        for (const { key, value } of changes) if (value !== undefined) records.push({ key, value });
      },
    };
    const { store } = openVoteStore(nodeHashes, disk, []);
    const saved = savedOf(undefined);
    const expiries = [0b01, 0b11].map((items) => {
      const expiry = { proposal: signed.id, voter: 0, items: Uint8Array.of(items) };
      return { expiry, signature: electorate.sign(0, { type: 'expiry', expiry }) };
    });

    store.saveVotes([proposalChange(signed)], () => {});
    for (const expiry of expiries) store.saveVotes(memoryChanges(signed.id, { ...emptyVoteState(1), expiry }, saved), () => {});
    const [found] = openVoteStore(nodeHashes, disk, records).held.instances;

    expect(found?.memory?.expiry).to.deep.equal(expiries[1]);
  });

  it('keep the payloads of many votes apart', () => {
    const electorate = new Electorate(4);
    const changes = Array.from({ length: 50 }, (_, i) => electorate.proposal({ proposerSeq: i + 1 })).flatMap((signed) => [
      proposalChange(signed),
      ...Array.from({ length: 20 }, (_, i) => payloadChange(signed.id, someDigest(i), Uint8Array.of(i))),
    ]);
    const records = changes.flatMap(({ key, value }) => (value === undefined ? [] : [{ key, value }]));

    const { instances } = openVoteStore(nodeHashes, { saveVotes: () => {} }, records).held;

    expect(instances.map(({ payloads }) => payloads.size)).to.deep.equal(Array(50).fill(20));
  });
});

describe('votes: the records on disk', () => {
  const electorate = new Electorate(4);
  const signed = electorate.proposal();
  const { id } = signed;
  const recordsOf = (changes: readonly VoteChange[]): VoteRecord[] => {
    const disk = new Disk();
    disk.save(
      changes,
      (write) => write(),
      () => {},
    );
    return [...disk.records()];
  };
  const read = (...changes: readonly VoteChange[]) => openVoteStore(nodeHashes, { saveVotes() {} }, recordsOf(changes)).held;
  const lettersOf = (changes: readonly VoteChange[]): string =>
    changes.map(({ key, value }) => `${value === undefined ? '-' : '+'}${String.fromCodePoint(key[0] ?? 0)}`).join(' ');
  const ballot = electorate.ballot(0, signed, [0]);
  const expiry = { expiry: { proposal: id, voter: 0, items: Uint8Array.of(1) }, signature: ballot.signature };
  const witness = (value: number) => ({
    proposal: id,
    value: someDigest(value),
    outcome: Uint8Array.of(0),
    ballots: [ballot],
    expiries: [],
  });
  const memory = { ...emptyVoteState(1), ballot, expiry, witnesses: [witness(1)] };

  it('have a ballot, an expiry and a witness once, and lose a witness that is no longer needed', () => {
    const saved = savedOf(undefined);
    const memories = [emptyVoteState(1), memory, memory, { ...memory, witnesses: [witness(2)] }, { ...memory, witnesses: [witness(2)] }];

    const written = memories.map((each) => lettersOf(memoryChanges(id, each, saved)));

    expect(written).to.deep.equal(['+m', '+m +v +x +w', '+m', '+m +w -w', '+m']);
    expect(lettersOf(memoryChanges(id, memory, savedOf(memory))), 'after a restart').to.equal('+m');
  });

  it('keep a witness beside a new one', () => {
    const changes = memoryChanges(id, { ...memory, witnesses: [witness(1), witness(2)] }, savedOf(memory));

    expect(lettersOf(changes)).to.equal('+m +w');
  });

  it('give a vote back as it was stored, and without a deadline or memory if it had none', () => {
    const whole = read(proposalChange(signed), deadlineChange(id, 77), ...memoryChanges(id, memory, savedOf(undefined)));
    const bare = read(proposalChange(signed));

    expect(whole.instances).to.deep.equal([{ proposal: signed, deadlineUnixMs: 77, memory, payloads: new Map() }]);
    expect(bare.instances).to.deep.equal([{ proposal: signed, deadlineUnixMs: undefined, memory: undefined, payloads: new Map() }]);
  });

  it('give evidence, idempotency keys and renewals back in the order of their age', () => {
    const evidence = { kind: 'double_ballot', proposal: id, member: 0, first: ballot, second: electorate.ballot(0, signed, [1]) } as const;
    const order = [17, 300, 2];

    const held = read(
      ...order.map((number) => evidenceChange({ epoch: 0, evidence, number })),
      ...order.map((firstMs) => repeatChange({ key: someDigest(firstMs % 256), firstMs, request: id, id })),
      renewalChange({ id, epoch: 0, next: someDigest(1) }),
      renewalChange({ id: someDigest(1), epoch: 1, next: undefined }),
    );

    expect([held.evidence.map(({ number }) => number), held.repeats.map(({ firstMs }) => firstMs)]).to.deep.equal([
      [2, 17, 300],
      [2, 17, 300],
    ]);
    expect([held.renewals.chain(id), held.renewals.latest(id)]).to.deep.equal([[id, someDigest(1)], 'void']);
  });

  it('are gone once they are deleted', () => {
    const repeat = { key: id, firstMs: 1, request: id, id };
    const written = [
      certificateChange(id, Uint8Array.of(1)),
      byPolicyChange(id),
      repeatChange(repeat),
      renewalChange({ id, epoch: 0, next: undefined }),
    ];

    expect(recordsOf([...written, forgetCertificate(id), forgetByPolicy(id), forgetRepeat(repeat), forgetRenewal(id)])).to.deep.equal([]);
  });

  const boot = { boot: 1, generation: 1, epoch: 0, mayVote: true, forgotten: [] };
  const bootWith = (value: unknown) => bootChange(value as typeof boot);
  const [statement, ballotChange] = memoryChanges(id, { ...emptyVoteState(1), ballot }, savedOf(undefined)) as [VoteChange, VoteChange];
  const [, witnessChange] = memoryChanges(id, { ...emptyVoteState(1), witnesses: [witness(1)] }, savedOf(undefined)) as [
    VoteChange,
    VoteChange,
  ];
  const damaged: Record<string, readonly VoteChange[]> = {
    ...Object.fromEntries(
      ['boot', 'generation', 'epoch', 'forgotten'].map((field) => [`a boot without ${field}`, [bootWith({ ...boot, [field]: undefined })]]),
    ),
    'a boot that is null': [bootWith(null)],
    'a boot that is a number': [bootWith(7)],
    'a cut proposal': [{ ...proposalChange(signed), value: Uint8Array.of(1) }],
    'a ballot without a statement': [proposalChange(signed), ballotChange],
    'a ballot in the place of a witness': [proposalChange(signed), statement, { ...witnessChange, value: ballotChange.value }],
  };
  for (const [what, changes] of Object.entries(damaged))
    it(`are refused with ${what}`, () => {
      expect(() => read(...changes)).to.throw('the store has a malformed vote record');
    });

  it('of an open vote are deleted in another epoch, and kept in their own', () => {
    const held = read(bootChange(boot), proposalChange(signed), payloadChange(id, someDigest(7), Uint8Array.of(1)));

    const next = forEpoch(held, 1);

    expect([forEpoch(held, 0), next.instances, next.ended]).to.deep.equal([held, [], held.instances]);
    expect(lettersOf(next.changes)).to.equal('-p -t -m -v -x -d');
  });

  it('of renewals are 10,000, and those of the oldest epoch go first', () => {
    const idOf = (number: number) => digest(number.toString(16).padStart(64, '0'));
    const renewals = new Renewals(Array.from({ length: 9999 }, (_, at) => ({ id: idOf(at), epoch: at === 5 ? 0 : 1, next: undefined })));

    expect([10_000, 10_001].map((at) => renewals.add({ id: idOf(at), epoch: 2, next: undefined }))).to.deep.equal([undefined, idOf(5)]);
  });
});
