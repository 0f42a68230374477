import { expect } from 'chai';
import {
  checkLink,
  type EpochLink,
  type EpochRules,
  followChain,
  isGuarded,
  isGuardedByDefault,
  isMembershipKind,
  linkFlawText,
  nextConfiguration,
  sameMembersAfter,
  successionAction,
  successorBy,
} from '../../../src/byzantine/certificates/epoch-chain.ts';
import { publicKeyOf } from '../../../src/byzantine/encoding/peer-id.ts';
import type { EpochConfiguration } from '../../../src/byzantine/epoch.ts';
import { defined } from '../../../src/core/assert.ts';
import { type NodeId, nodeId as nodeIdOf } from '../../../src/core/ids.ts';
import { nodeHashes, verifySignature } from '../../../src/crypto/node.ts';
import { Electorate, fixedSeeds } from '../../support/votes/electorate.ts';

const rules: EpochRules = { hashes: nodeHashes, verify: verifySignature, keyOf: publicKeyOf, guardMembership: true };
const seeds = fixedSeeds(8);
const everybody = new Electorate(8, { seeds }).configuration.members.map(({ nodeId }) => nodeId);

const founders = (n: number): EpochConfiguration => new Electorate(n, { seeds: seeds.slice(0, n) }).configuration;
const idsOf = ({ members }: EpochConfiguration): readonly NodeId[] => members.map(({ nodeId }) => nodeId);
const next = (current: EpochConfiguration, voters: readonly NodeId[]): EpochConfiguration =>
  defined(nextConfiguration(rules, current, voters), 'all voters are named by keys');
const stranger = (current: EpochConfiguration): NodeId =>
  defined(
    everybody.find((id) => !idsOf(current).includes(id)),
    'there are eight',
  );

/** A change that the members of `current` certified. */
function certified(current: EpochConfiguration, voters: readonly NodeId[]): EpochLink {
  const configuration = next(current, voters);
  const electorate = new Electorate(current.members.length, { seeds, configuration: current });
  return { configuration, certificate: electorate.approval(successionAction(current, configuration)) };
}

const codeOf = (current: EpochConfiguration, link: EpochLink): string => checkLink(rules, current, link)?.code ?? 'follows';

describe('byzantine: epochs', () => {
  it('a member is added or removed only by a certificate of the members before', () => {
    const four = founders(4);
    const five = certified(four, [...idsOf(four), stranger(four)]);
    const without = certified(five.configuration, idsOf(five.configuration).slice(1));

    expect(codeOf(four, five)).to.equal('follows');
    expect(codeOf(five.configuration, without)).to.equal('follows');
    expect(codeOf(four, { ...five, certificate: undefined })).to.equal('certificate_required');
    expect(codeOf(five.configuration, { ...without, certificate: five.certificate })).to.equal('other_kind');
  });

  it('a certificate permits these members and no others', () => {
    const four = founders(4);
    const [one, other] = everybody.filter((id) => !idsOf(four).includes(id)).map((id) => certified(four, [...idsOf(four), id]));

    expect(codeOf(four, { configuration: defined(one, 'one').configuration, certificate: defined(other, 'other').certificate })).to.equal(
      'other_payload',
    );
  });

  it('names the subject of the vote: an eviction by its member, all else by its epoch', () => {
    const five = founders(5);
    const ids = idsOf(five);

    expect(successionAction(five, next(five, ids.slice(1)))).to.include({ kind: 'evict', subject: `evict:${ids[0]}` });
    expect(successionAction(five, next(five, [...ids, stranger(five)]))).to.include({ kind: 'membership', subject: 'epoch:1' });
    expect(successionAction(five, next(five, [...ids.slice(1), stranger(five)]))).to.include({ kind: 'membership' });
  });

  it('removes one member at a time, and tells voters when the cluster would then tolerate fewer liars', () => {
    const five = founders(5);
    const four = next(five, idsOf(five).slice(1));
    const payloadOf = (current: EpochConfiguration, voters: readonly NodeId[]): unknown =>
      JSON.parse(successionAction(current, next(current, voters)).payload);

    expect(codeOf(five, certified(five, idsOf(five).slice(2)))).to.equal('too_many_removals');
    expect(payloadOf(five, idsOf(five).slice(1))).not.to.have.property('force');
    expect(payloadOf(four, idsOf(four).slice(1))).to.have.property('force', true);
  });

  it('asks for no certificate of fewer than four, nor where membership is not guarded', () => {
    const three = founders(3);
    const four = founders(4);
    const open = { ...rules, guardMembership: false };
    const link = (current: EpochConfiguration): EpochLink => ({
      configuration: next(current, [...idsOf(current), stranger(current)]),
      certificate: undefined,
    });

    expect([isGuarded(rules, three), isGuarded(rules, four), isGuarded(open, four)]).to.deep.equal([false, true, false]);
    expect(codeOf(three, link(three))).to.equal('follows');
    expect(checkLink(open, four, link(four))).to.equal(undefined);
  });

  it('is required of clusters founded with four or more members, unless the genesis says otherwise', () => {
    expect([1, 3, 4, 5].map((n) => isGuardedByDefault(founders(n)))).to.deep.equal([false, false, true, true]);
  });

  it('takes no configuration that is not the very next: of another epoch, another past, or with a key that is not the name', () => {
    const four = founders(4);
    const five = certified(four, [...idsOf(four), stranger(four)]);
    const { configuration } = five;
    const [first, ...rest] = configuration.members;
    const forged = [{ ...defined(first, 'a member'), ed25519PublicKey: new Uint8Array(32) }, ...rest];

    for (const wrong of [{ epoch: 2 }, { previous: undefined }, { cluster: 'other' }, { kindsVersion: 2 }, { members: forged }])
      expect(codeOf(four, { ...five, configuration: { ...configuration, ...wrong } }), JSON.stringify(Object.keys(wrong))).to.equal(
        'not_the_next',
      );
  });

  it('follows a chain from the founding members on, and stops at the first link that does not hold', () => {
    const four = founders(4);
    const five = certified(four, [...idsOf(four), stranger(four)]);
    const six = certified(five.configuration, [...idsOf(five.configuration), stranger(five.configuration)]);
    const good = followChain(rules, four, [five, six]);
    const bad = followChain(rules, four, [five, { ...six, certificate: five.certificate }]);

    expect(good.ok && good.configurations.map(({ members }) => members.length)).to.deep.equal([4, 5, 6]);
    expect(bad).to.include({ ok: false, epoch: 2 });
    expect(followChain(rules, four, [six])).to.include({ ok: false, epoch: 1 });
  });

  it('gives no member a second seat, neither by a vote nor by a certificate', () => {
    const four = founders(4);
    const five = next(four, [...idsOf(four), stranger(four)]);
    const liar = defined(four.members[0], 'a member').nodeId;
    const configuration = { ...five, members: five.members.flatMap((member) => (member.nodeId === liar ? [member, member] : [member])) };
    const action = successionAction(four, configuration);
    const certificate = new Electorate(4, { seeds, configuration: four }).approval(action);

    expect(successorBy(rules, four, action)).to.equal(undefined);
    expect(codeOf(four, { configuration, certificate })).to.equal('not_the_next');
  });
});

describe('byzantine: the next epoch at the edges', () => {
  const four = founders(4);
  const anyKey = { hashes: nodeHashes, keyOf: () => new Uint8Array(32) };

  it('has the next number, up to 10,000, and up to 128 members with keys, in order', () => {
    const names = Array.from({ length: 129 }, (_, i) => nodeIdOf(`n${i}`));

    expect([9999, 10_000].map((epoch) => sameMembersAfter(rules, { ...four, epoch })?.epoch)).to.deep.equal([10_000, undefined]);
    expect([names.slice(1), names].map((voters) => nextConfiguration(anyKey, four, voters)?.members.length)).to.deep.equal([
      128,
      undefined,
    ]);
    expect(nextConfiguration(rules, four, [...idsOf(four), nodeIdOf('n1')])).to.equal(undefined);
    expect([sameMembersAfter(rules, four)?.members, next(four, idsOf(four).toReversed()).members]).to.deep.equal([
      four.members,
      four.members,
    ]);
  });

  it('is an eviction only if one member leaves and none comes, and needs force only to give up all tolerance', () => {
    const three = next(four, idsOf(four).slice(1));
    const changes = [
      [four, idsOf(three)],
      [four, [...idsOf(three), stranger(four)]],
      [four, idsOf(four)],
      [three, idsOf(three).slice(1)],
    ] as const;

    const actions = changes.map(([current, voters]) => successionAction(current, next(current, voters)));

    expect(actions.map(({ kind, payload }) => `${kind} ${JSON.parse(payload).force}`)).to.deep.equal([
      'evict true',
      'membership undefined',
      'membership undefined',
      'evict undefined',
    ]);
    expect(['evict', 'membership', 'deploy'].map(isMembershipKind)).to.deep.equal([true, true, false]);
  });

  it('follows only from the very action that describes it', () => {
    const three = next(four, idsOf(four).slice(1));
    const action = successionAction(four, three);
    const payloads = ['{', 'null', '7', '{}', '{"members":"a"}', '{"members":[7]}', `${action.payload} `];
    const others = [
      { kind: 'membership' },
      { subject: 'epoch:1' },
      successionAction(four, next(four, idsOf(four).slice(2))),
      ...payloads.map((payload) => ({ payload })),
    ];

    expect(successorBy(rules, four, action)).to.deep.equal(three);
    for (const other of others) expect(successorBy(rules, four, { ...action, ...other }), JSON.stringify(other)).to.equal(undefined);
  });

  it('has a text of its own for each flaw', () => {
    const action = { kind: 'evict', subject: 'evict:a', payload: '' };
    const flaws = [
      { code: 'not_the_next' },
      { code: 'too_many_removals', removed: 2 },
      { code: 'certificate_required', action },
      { code: 'malformed' },
    ] as const;

    expect(flaws.map((flaw) => linkFlawText(flaw, four))).to.deep.equal([
      "its members can't follow those of epoch 0",
      'it removes 2 members; the limit is 1 per epoch',
      'it requires a certificate by the members of epoch 0: kind evict, subject evict:a',
      'it is not a certificate',
    ]);
  });
});
