import type { Sender } from '../../../sim/attacks/protocols.ts';
import { simulatedKeys } from '../../../sim/world/simulated-keys.ts';
import { simulatedHashes as hashes, voteKeysOf } from '../../../sim/world/vote-keys.ts';
import { firstStatement } from '../../../src/byzantine/agreement/statement.ts';
import { type Signable, signBatch } from '../../../src/byzantine/certificates/attestation.ts';
import { encodeCertificate } from '../../../src/byzantine/certificates/certificate.ts';
import { closeFrame, encodeVoteFrame } from '../../../src/byzantine/channel/frame.ts';
import { encodeAnnouncement } from '../../../src/byzantine/channel/key-announcement.ts';
import { encodeRecord, type FrameRecord, packRecords } from '../../../src/byzantine/channel/records.ts';
import { genesisConfiguration } from '../../../src/byzantine/configuration.ts';
import { digest } from '../../../src/byzantine/digest.ts';
import { configurationDigest, encodeSignedProposal, proposalId, proposalMessage } from '../../../src/byzantine/encoding/encoding.ts';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { defined } from '../../../src/core/assert.ts';
import { concatBytes } from '../../../src/core/bytes.ts';
import { counterOf } from '../../../src/gossip/dot.ts';
import type { GossipMessage } from '../../../src/gossip/messages.ts';
import { encodeConfigurationChange } from '../../../src/raft/configuration-change.ts';
import { encodeAdvert } from '../../../src/wire/adverts.ts';
import { encodeBroadcast } from '../../../src/wire/broadcast.ts';
import { encodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { encodeFrame } from '../../../src/wire/frames.ts';
import { createSealer } from '../../../src/wire/gossip-batch.ts';
import { encodeAgentWord, encodeBatchFrame, encodeGossip } from '../../../src/wire/gossip.ts';
import { encodeGuarded } from '../../../src/wire/guarded.ts';
import { encodeOutput } from '../../../src/wire/output.ts';
import { encodePartitionFrame } from '../../../src/wire/partition.ts';
import { frames } from '../../support/wire/sample-frames.ts';
import { frames as partitionFrames, n1, n2, n3, places } from '../../support/wire/sample-partition-frames.ts';

// One frame of each kind that nodes send each other. The records by kind stop compiling when a kind is added.

export const configuration = genesisConfiguration(
  'simulated',
  [1, 2, 3, 4].map((byte) => peerIdOf(new Uint8Array(32).fill(byte))),
);
const votes = voteKeysOf(defined(configuration.members[0], 'there are members').nodeId, { configurationOf: () => configuration });
export const sender: Sender = { id: n1, clusterId: 'simulated', clusterTag: 7, keys: simulatedKeys(n1), others: [n2, n3], votes };
export const macKey = new Uint8Array(32).fill(9);

const dot = { node: n1, counter: counterOf(1, 5) };
const word = encodeAgentWord({ said: { ageMs: 5, report: { status: 'busy', load: 2, latencyMs: 3, successRate: 0.5 } } });
const advert = defined(partitionFrames.find((frame) => frame.kind === 'adverts')?.adverts[0], 'a frame has an advert');
const written = { stamp: 1000, generation: 2, role: 'owner', value: word } as const;
const update = { key: 'agent:a', counter: dot.counter, vector: [dot], ...written };
const header = { origin: n1, epoch: 1, low: dot.counter - 1, high: dot.counter, stamp: 1000, count: 1 };
const gossip: Record<GossipMessage['type'], Uint8Array> = {
  batch: encodeBatchFrame(7, createSealer({ clusterTag: 7, ...sender.keys }).seal(header, [update]), 1),
  digest: encodeGossip(7, { type: 'digest', have: [dot], buckets: Array.from({ length: 32 }, (_, i) => i), epoch: 1, isAnswer: false }),
  need: encodeGossip(7, { type: 'need', have: [dot] }),
  delta: encodeGossip(7, {
    type: 'delta',
    ranges: [{ node: n1, after: dot.counter - 1, upTo: dot.counter }],
    entries: [['node:n1', { vector: [dot, { ...dot, node: n2 }], siblings: [{ dot, ...written, value: encodeAdvert(places, advert) }] }]],
    whole: 1,
    isPart: false,
  }),
};

const value = digest('a'.repeat(64));
const motion = {
  cluster: 'simulated',
  epoch: 0,
  kind: 'decision',
  items: [{ subject: 's', payloadDigest: value }],
  options: ['approve', 'reject'],
  minSupport: 3,
  proposer: 0,
  proposerSeq: 1,
  timeoutMs: 1000,
  notAfterMs: 5000,
};
const proposal = proposalId(hashes, motion);
const signed = { id: proposal, proposal: motion, signature: votes.sign(proposalMessage(proposal)) };
const signatureOf = (thing: Signable) => defined(signBatch(hashes, votes.sign, [thing, thing])[0], 'it is signed');
const outcome = Uint8Array.of(0);
const cast = { proposal, voter: 0, choices: outcome };
const lapsed = { proposal, voter: 0, items: outcome };
const ballot = { ballot: cast, signature: signatureOf({ type: 'ballot', ballot: cast }) };
const expiry = { expiry: lapsed, signature: signatureOf({ type: 'expiry', expiry: lapsed }) };
const attestation = { cluster: 'simulated', epoch: 0, configuration: configurationDigest(hashes, configuration), proposal, outcome };
const attester = { member: 0, signature: signatureOf({ type: 'attestation', attestation }) };
const vote = { view: 1, value };
const certificate = encodeCertificate({ attestation, memberCount: 4, attesters: [attester], proposal: signed, ballots: [ballot] });
const records: { readonly [Type in FrameRecord['type']]: FrameRecord & { readonly type: Type } } = {
  statement: {
    type: 'statement',
    proposal,
    seen: { boot: 1, revision: 1 },
    ballots: outcome,
    expiries: outcome,
    asks: false,
    statement: { ...firstStatement(1), frozen: [vote, vote, vote, vote], previous: [vote, vote], current: [value, value, value, value] },
  },
  ballot: { type: 'ballot', ballot },
  expiry: { type: 'expiry', expiry },
  witness: { type: 'witness', witness: { proposal, value, outcome, ballots: [ballot], expiries: [expiry] } },
  want: { type: 'want', proposal, value },
  attestation: { type: 'attestation', attestation: { proposal, outcome, ...attester } },
  proposal: { type: 'proposal', bytes: encodeSignedProposal(signed) },
  certificate: { type: 'certificate', bytes: certificate },
  get: { type: 'get', digest: value },
  blob: { type: 'blob', bytes: outcome },
  policy: { type: 'policy', kinds: ['membership'], asks: true },
};

function voteFrame(record: FrameRecord): Uint8Array {
  const head = { cluster: new Uint8Array(8), epoch: 0, from: 0, to: 1, fromGeneration: 1, toGeneration: 1, boot: 1, seq: 1 };
  const bytes = encodeVoteFrame(head, concatBytes(packRecords([encodeRecord(record)])));
  return closeFrame(bytes, [hashes.hmac(macKey)(bytes)]);
}

export const ballotFrame = voteFrame(records.ballot);

const command = { op: 'PutKey', key: 'k', value: 'v', ifVersion: 1 } as const;
const commands = [encodeSessionCommand({ session: 5, seq: 9, acked: 8, idempotencyKey: 'once', command })];
const entries = (
  [
    ['command', encodeEntry(1000, commands)],
    [
      'configuration',
      encodeConfigurationChange({
        transition: 'auto',
        changes: [{ type: 'remove', node: n3 }],
        context: Buffer.from(certificate).toString('base64'),
      }),
    ],
    ['guarded', encodeGuarded({ ts: 1000, certificate, kind: 'decision', subject: 's', payload: '1' })],
  ] as const
).map(([kind, data], i) => ({ term: 2, index: 4 + i, count: 1, kind, data }));
const append = { type: 'AppendEntries', term: 2, prevLogIndex: 3, prevLogTerm: 1, leaderCommit: 2, entries } as const;
const relayed = {
  from: sender.id,
  to: n3,
  boot: 5,
  seq: 6,
  frame: encodeFrame(7, { kind: 'unproven', epoch: 4 }),
  signature: new Uint8Array(64),
};

export const trueFrames: readonly Uint8Array[] = [
  encodeFrame(7, { kind: 'raft', unixMs: 1000, messages: [append] }),
  ...frames.map((frame) => encodeFrame(7, frame.kind === 'forward' ? { ...frame, commands } : frame)),
  ...partitionFrames.map((frame) => encodePartitionFrame(7, places, frame)),
  encodePartitionFrame(7, places, { kind: 'relay', relayed }),
  ...Object.values(gossip),
  ...Object.values(records).map(voteFrame),
  encodeAnnouncement({ cluster: 'simulated', nodeId: n1, generation: 2, boot: 2, publicKey: macKey }, votes.sign),
  encodeBroadcast(7, { kind: 'broadcast', id: 1, swarm: 's', message: '1' }),
  encodeBroadcast(7, { kind: 'delivery', id: 1, delivered: 1, reachable: 2 }),
  encodeOutput(7, { kind: 'ask', id: 1, fence: 2, from: 3 }),
  encodeOutput(7, { kind: 'piece', id: 1, offset: 2, bytes: outcome }),
];
