import { expect } from 'chai';
import { CliError } from '../../../daemon/cli/errors.ts';
import { parseRoster } from '../../../daemon/node/roster.ts';
import { FieldLiar, type Twisted } from '../../../sim/attacks/field-liar.ts';
import { edgesOf, fieldsOf, highest, withField } from '../../../sim/attacks/fields.ts';
import { openFrame } from '../../../sim/attacks/protocols.ts';
import { macKeyOf, simulatedHashes, simulatedVerify } from '../../../sim/world/vote-keys.ts';
import { memberCrypto } from '../../../src/byzantine/certificates/member-crypto.ts';
import { decodeVoteFrame } from '../../../src/byzantine/channel/frame.ts';
import { unpackRecords } from '../../../src/byzantine/channel/records.ts';
import { defined } from '../../../src/core/assert.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { SeededRandom } from '../../../src/core/random.ts';
import { AddressBook } from '../../../src/node/members/address-book.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import { messageTypes } from '../../../src/raft/messages.ts';
import { isSigned } from '../../../src/replica/audit/log-head.ts';
import { MemberTable } from '../../../src/state/members.ts';
import { decodeFrame } from '../../../src/wire/frames.ts';
import { maxSnapshotChunks } from '../../../src/wire/limits.ts';
import { ballotFrame, configuration, macKey, sender, trueFrames } from './true-frames.ts';

function fieldsIn(bytes: Uint8Array) {
  const { message, protocol } = defined(openFrame(sender, bytes), 'the frame is well-formed');
  return fieldsOf(message, protocol);
}

/** A true frame for each field. */
const frameWith = new Map(trueFrames.flatMap((bytes) => fieldsIn(bytes).map(({ name }) => [name, bytes] as const)));

/** The lies in one field, of liars with these many seeds. */
function* liesIn(field: string, seeds: number): Generator<Twisted, undefined> {
  for (let seed = 1; seed <= seeds; seed++) {
    const lie = new FieldLiar(new SeededRandom(seed)).twist(sender, defined(frameWith.get(field), field), (name) => name === field);
    if (lie !== undefined) yield lie;
  }
}

function ballotIn(bytes: Uint8Array) {
  const [record] = unpackRecords(decodeVoteFrame(bytes, 0)?.payload ?? bytes) ?? [];
  if (record?.type !== 'ballot') throw new Error('the frame has no ballot');
  return record.ballot;
}

describe('simulator: the liar by fields', () => {
  const voteCrypto = memberCrypto(simulatedHashes, simulatedVerify, configuration);

  it('reads every kind of frame', () => {
    const kinds = [
      ...messageTypes.map((type) => `replica.raft.messages.${type}`),
      ...['raft.election', 'unproven', 'forward.commands.command.PutKey', 'heads', 'progress', 'alive'].map((kind) => `replica.${kind}`),
      ...['beat', 'taskBeat', 'claim', 'members', 'transfer', 'enact', 'upgrade', 'state', 'ttl'].flatMap((kind) => [
        `replica.ask.questions.question.${kind}`,
        `replica.reply.replies.reply.${kind}`,
      ]),
      ...['adverts', 'own', 'relay'].map((kind) => `watch.${kind}`),
      ...['Probe', 'Ack', 'ProbeRequest', 'Nack'].map((type) => `watch.probe.message.${type}`),
      ...['Echo', 'EchoReply', 'Summary', 'Mended', 'Settled'].map((type) => `watch.heal.message.${type}`),
      ...['batch.signed.updates', 'digest', 'need', 'delta'].map((type) => `gossip.${type}`),
      ...['statement', 'ballot', 'expiry', 'witness', 'want', 'attestation', 'proposal', 'certificate', 'get', 'blob', 'policy'].map(
        (type) => `votes.records.${type}`,
      ),
      'votes.header',
      'key',
      'swarm.broadcast',
      'swarm.delivery',
      'output.ask',
      'output.piece',
    ];

    expect(kinds.filter((kind) => ![...frameWith.keys()].some((name) => name.startsWith(`${kind}.`)))).to.deep.equal([]);
  });

  it('lies in every field of each, in a frame that the receiver can read @slow', () => {
    const spared = [...frameWith.keys()].filter((field) => liesIn(field, 12).next().done);

    expect(frameWith.size).to.be.greaterThan(400);
    // These lists are empty in the true frame, or can have no other length.
    const lists = /(raft\.messages|updates|siblings|frozen|previous|current)\[\]$/;
    // The id of a proposal isn't sent: it is the hash of the rest.
    const ids = /(proposal\.signed|(certificate|approval)\.proposal)\.id$/;
    expect(spared.filter((field) => !lists.test(field) && !ids.test(field))).to.deep.equal([]);
  });

  it('tries 0, 1, the neighbours, the highest number that the decoder accepts, and the names of others', () => {
    const valuesOf = (field: string) => [...liesIn(field, 40)].map(({ value }) => value);

    expect(valuesOf('replica.unproven.epoch')).to.include.members([0, 1, 3, 5, Number.MAX_SAFE_INTEGER]);
    expect(valuesOf('replica.raft.messages.InstallSnapshot.chunks')).to.include(maxSnapshotChunks);
    expect(valuesOf('replica.alive.node')).to.include.members([...sender.others, 'stranger']);
  });

  it('changes nothing else', () => {
    const field = 'replica.raft.messages.AppendEntries.leaderCommit';
    const before = fieldsIn(defined(frameWith.get(field), field));

    const after = fieldsIn(liesIn(field, 5).next().value?.frame ?? macKey);

    const changed = after.filter(({ name, value }, at) => !name.endsWith('[]') && String(value) !== String(before[at]?.value));
    expect(changed.map(({ name }) => name)).to.deep.equal([field]);
  });

  for (const field of [
    'replica.raft.messages.AppendEntries.entries.content.commands.command.PutKey.ifVersion',
    'replica.raft.messages.AppendEntries.entries.content.changes.remove.node',
    'replica.raft.messages.AppendEntries.entries.content.subject',
    'watch.relay.relayed.content.replica.unproven.epoch',
    'gossip.batch.signed.updates.content.said.report.load',
    'gossip.delta.entries.siblings.content.advert.score',
  ]) {
    it(`changes one field inside the bytes, which the receiver reads: ${field}`, () => {
      const contentOf = (bytes: Uint8Array) => fieldsIn(bytes).filter(({ name }) => name.includes('.content.') && !name.endsWith('[]'));
      const truth = contentOf(defined(frameWith.get(field), field));

      const lies = [...liesIn(field, 12)];

      expect(lies).not.to.have.lengthOf(0);
      for (const { frame, value } of lies)
        expect(contentOf(frame)).to.deep.equal(truth.map((one) => (one.name === field ? { ...one, value } : one)));
    });
  }

  it('changes one field of a certificate inside an entry', () => {
    const field = 'replica.raft.messages.AppendEntries.entries.content.approval.attestation.epoch';

    const lies = [...liesIn(field, 12)];

    expect(lies).not.to.have.lengthOf(0);
    for (const { frame, value, truth } of lies)
      expect(fieldsIn(frame).flatMap((one) => (one.name === field ? [one.value] : []))).to.have.members([value, truth]);
  });

  it('signs what it changed with its own key, which is of no use in the name of another', () => {
    const isValid = ({ frame }: Twisted): boolean => {
      const decoded = decodeFrame(7, frame);
      return (
        typeof decoded !== 'string' && decoded.kind === 'heads' && decoded.heads.some((head) => isSigned(sender.keys, 'simulated', head))
      );
    };
    const ballots = (field: string) => [...liesIn(`votes.records.ballot.ballot.ballot.${field}`, 4)].map(({ frame }) => frame);

    expect([...new Set([...liesIn('replica.heads.heads.index', 4)].map(isValid))]).to.deep.equal([true]);
    expect([...new Set([...liesIn('replica.heads.heads.node', 4)].map(isValid))]).to.deep.equal([false]);
    expect([...new Set(ballots('choices').map((frame) => voteCrypto.isBallotSigned(ballotIn(frame))))]).to.deep.equal([true]);
    expect([...new Set(ballots('voter').map((frame) => voteCrypto.isBallotSigned(ballotIn(frame))))]).to.deep.equal([false]);
    for (const frame of ballots('choices')) expect([...macKeyOf(frame)]).to.deep.equal([...macKey]);
  });

  it('forges: the MAC is right, and the signature is not', () => {
    const forged = defined(new FieldLiar(new SeededRandom(1)).forge(sender, ballotFrame), 'a ballot has a signature');

    expect([...macKeyOf(forged)]).to.deep.equal([...macKey]);
    expect(ballotIn(forged).ballot).to.deep.equal(ballotIn(ballotFrame).ballot);
    expect([ballotFrame, forged].map((frame) => voteCrypto.isBallotSigned(ballotIn(frame)))).to.deep.equal([true, false]);
  });

  // Rosters travel over HTTP, so no simulated world has them.
  it('changes no member and no address with any field of a roster, nor keeps a node from the true one', () => {
    const a = nodeId('a');
    const b = nodeId('b');
    const c = nodeId('c');
    const membersOf = (names: string) =>
      names.split('').map((name) => ({ nodeId: nodeId(name), name, http: `http://${name}:1`, peer: `${name}:2`, voter: true }));
    const founders = membersOf('abcd');
    const truth = { index: 9, members: membersOf('abcde') };
    const own = { index: 1, configuration: configurationOf(founders.map((member) => member.nodeId)), table: new MemberTable() };
    let told = 0;

    for (const { path, value } of fieldsOf(truth, 'roster')) {
      for (const edge of edgesOf(value, [a, b], new SeededRandom(1))) {
        const book = new AddressBook(founders, undefined);
        try {
          book.hear(a, parseRoster(withField(truth, path, edge === highest ? Number.MAX_SAFE_INTEGER : edge), 'of a'), own);
          told++;
        } catch (error) {
          if (!(error instanceof CliError)) throw error;
        }
        expect(book.roster(own).members).to.deep.equal(founders);
        for (const honest of [b, c]) book.hear(honest, truth, own);
        expect(book.roster(own).members).to.have.deep.members(truth.members);
      }
    }

    expect(told).to.be.greaterThan(50);
  });
});
