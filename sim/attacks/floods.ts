import { bytesToHex } from '@noble/hashes/utils.js';
import { encodeAnnouncement } from '../../src/byzantine/channel/key-announcement.ts';
import { maxRecords } from '../../src/byzantine/channel/records.ts';
import { digest } from '../../src/byzantine/digest.ts';
import { agentId, taskId } from '../../src/core/ids.ts';
import type { Update } from '../../src/gossip/batch.ts';
import { counterOf } from '../../src/gossip/dot.ts';
import type { Command } from '../../src/state/commands.ts';
import { encodeBroadcast } from '../../src/wire/broadcast.ts';
import { encodeSessionCommand } from '../../src/wire/commands.ts';
import { encodeFrame, type Frame } from '../../src/wire/frames.ts';
import { createSealer } from '../../src/wire/gossip-batch.ts';
import { encodeBatchFrame, encodeGossip } from '../../src/wire/gossip.ts';
import { pack } from '../../src/wire/pack.ts';
import { encodePartitionFrame } from '../../src/wire/partition.ts';
import { placesOf } from '../../src/wire/adverts.ts';
import type { Liar, Lie, VotingLiar } from './liar.ts';
import { proposalOf } from './lies.ts';

// Each flood costs a node more than its sender: signatures, large answers, memory, disk, or just reading it.

const times = <T>({ most }: Liar, count: number, make: (i: number) => T): T[] =>
  Array.from({ length: Math.min(most, count) }, (_, i) => make(i));
const noise = ({ random }: Liar, length: number): Uint8Array => new Uint8Array(length).map(() => random.below(256));
const frame = ({ clusterTag }: Liar, content: Frame): Uint8Array => encodeFrame(clusterTag, content);
const write: Command = { op: 'PutKey', key: 'flood', value: 'x'.repeat(100), ifVersion: undefined };

export const floods: Readonly<Record<string, Lie>> = {
  'malformed frames': (liar) => [
    pack(times(liar, 2000, () => [])),
    frame(liar, { kind: 'ping' }).slice(0, -1),
    ...times(liar, 50, () => Uint8Array.of(0x93, 1)),
  ],
  'answers of elections': (liar) => {
    const vote = {
      type: 'RequestVoteResponse',
      term: liar.term,
      preVote: false,
      voteGranted: true,
      commitIndex: 0,
      commitTerm: 0,
    } as const;
    return [frame(liar, { kind: 'raft', unixMs: 0, messages: times(liar, 2000, () => vote) })];
  },
  questions: (liar, round) => {
    const question = (i: number) => ({ kind: 'taskBeat', task: taskId(`none-${i}`), fence: 1, progress: undefined }) as const;
    return [frame(liar, { kind: 'ask', questions: times(liar, 2000, (i) => ({ id: round * 2000 + i, question: question(i) })) })];
  },
  'requests for the state': (liar, round) => {
    const question = { kind: 'state', index: 1, chunk: 0 } as const;
    return [frame(liar, { kind: 'ask', questions: times(liar, 100, (i) => ({ id: round * 100 + i, question })) })];
  },
  'requests for another leader': (liar, round) => {
    const question = { kind: 'transfer', from: liar.others[round % liar.others.length] ?? liar.id, to: undefined } as const;
    return [frame(liar, { kind: 'ask', questions: [{ id: round, question }] })];
  },
  'commands of no session': (liar, round) => {
    const given = { session: 2 ** 40, acked: 0, idempotencyKey: undefined, command: write };
    const commands = times(liar, 1000, (i) => encodeSessionCommand({ ...given, seq: round * 1000 + i + 1 }));
    return [frame(liar, { kind: 'forward', commands })];
  },
  'new sessions': (liar) => {
    const given = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined };
    const open = () => encodeSessionCommand({ ...given, command: { op: 'OpenSession', nonce: bytesToHex(noise(liar, 32)) } });
    return [frame(liar, { kind: 'forward', commands: times(liar, 1000, open) })];
  },
  'heads of logs with wrong signatures': (liar) => {
    const head = () => ({ node: liar.others[0] ?? liar.id, index: 1, chain: noise(liar, 32), signature: noise(liar, 64) });
    const heads = times(liar, 17, head);
    return times(liar, 20, () => frame(liar, { kind: 'heads', heads }));
  },
  'gossip with wrong signatures': (liar, round) => gossip(liar, round, () => noise(liar, 64)),
  'questions for all gossip': (liar) => {
    const have = liar.others.map((node) => ({ node, counter: 0 }));
    return times(liar, 200, () => encodeGossip(liar.clusterTag, { type: 'need', have }));
  },
  'checks of a healed link': (liar, round) => {
    const places = placesOf([liar.id, ...liar.others]);
    return times(liar, 500, (i) =>
      encodePartitionFrame(liar.clusterTag, places, { kind: 'heal', message: { type: 'Echo', nonce: round * 500 + i } }),
    );
  },
  'agents that were heard': (liar) => {
    const agents = times(liar, 5000, (i) => ({ agent: agentId(`none-${i}`), generation: 1 }));
    return [frame(liar, { kind: 'alive', node: liar.id, agents })];
  },
};

/** Those in votes, and those with effects that a member may have but the simulator's checks don't expect. */
export const realFloods: Readonly<Record<string, Lie<VotingLiar>>> = {
  'writes in the sessions of others': (liar, round) => inSessions(liar, (i) => ({ seq: 2 ** 40 + round * 1000 + i, acked: 0 })),
  'ends of the sessions of others': (liar, round) => inSessions(liar, (i) => ({ seq: 2 ** 50 + round * 1000 + i, acked: 2 ** 50 })),
  'gossip about agents of others': (liar, round) => gossip(liar, round, liar.keys.sign),
  'messages to a swarm': ({ clusterTag }, round) => [
    encodeBroadcast(clusterTag, { kind: 'broadcast', id: round, swarm: 'x', message: JSON.stringify('x'.repeat(60_000)) }),
  ],
  'votes of a thousand items': (liar, round) => propose(liar, round, 0, 100),
  // After the others, because these fill the liar's room for good.
  'votes that stay open': (liar, round) => propose(liar, round, 8, 604_800_000),
  'words about votes that do not exist': (liar) => {
    const unknown = () => digest(bytesToHex(noise(liar, 32)));
    liar.vote(...times(liar, maxRecords, () => ({ type: 'want', proposal: unknown(), value: unknown() }) as const));
    return [];
  },
  'keys for votes': (liar, round) => {
    const announced = { cluster: liar.clusterId, nodeId: liar.id, publicKey: noise(liar, 32) };
    return times(liar, 100, (i) => {
      const generation = Math.floor(liar.unixMs / 1000) + 7200 + round * 100 + i;
      return encodeAnnouncement({ ...announced, generation, boot: generation }, liar.keys.sign);
    });
  },
};

function propose(liar: VotingLiar, round: number, payloadBytes: number, timeoutMs: number): readonly Uint8Array[] {
  const payloads = times(liar, 1000, () => noise(liar, payloadBytes));
  if (liar.voters.members.some(({ nodeId }) => nodeId === liar.id)) liar.vote(proposalOf(liar, round, payloads, timeoutMs));
  return [];
}

/** Writes in sessions that clients of other nodes have opened. */
function inSessions(liar: VotingLiar, numbers: (i: number) => { readonly seq: number; readonly acked: number }): readonly Uint8Array[] {
  const commands = [...liar.sessions].flatMap((session) =>
    times(liar, 10, (i) => encodeSessionCommand({ session, ...numbers(i), idempotencyKey: undefined, command: write })),
  );
  return commands.length === 0 ? [] : [frame(liar, { kind: 'forward', commands })];
}

function gossip(liar: Liar, round: number, sign: Liar['keys']['sign']): readonly Uint8Array[] {
  const { clusterTag, id: origin, unixMs: stamp, keys } = liar;
  const sealer = createSealer({ clusterTag, sign, verify: keys.verify });
  const about = { vector: [], stamp, generation: 1, role: 'observer', value: new Uint8Array(100) } as const;
  return times(liar, 20, (i) => {
    const low = counterOf(2 ** 20, 1 + (round * 20 + i) * 100);
    const updates = times(liar, 100, (n): Update => ({ key: `agent:none-${n}`, counter: low + n, ...about }));
    const header = { origin, epoch: 0, low, high: low + updates.length - 1, stamp, count: updates.length };
    return encodeBatchFrame(clusterTag, sealer.seal(header, updates), 0);
  });
}
