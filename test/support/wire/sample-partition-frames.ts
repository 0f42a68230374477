import { nodeId, taskId } from '../../../src/core/ids.ts';
import { emptyPart, type HealReport } from '../../../src/partition/heal/heal-report.ts';
import { placesOf } from '../../../src/wire/adverts.ts';
import type { PartitionFrame } from '../../../src/wire/partition.ts';

// One frame of each kind of the watch over partitions.

export const n1 = nodeId('n1');
export const n2 = nodeId('n2');
export const n3 = nodeId('n3');
export const places = placesOf([n3, n1, n2]);

const part = {
  ...emptyPart,
  raft: {
    caughtUpEntries: 4,
    truncated: [
      { index: 9, term: 2, session: 's', seq: 3, kind: 'PutKey' },
      { index: 10, term: 2, session: undefined, seq: undefined, kind: undefined },
    ],
    snapshots: 1,
  },
  gossip: { merged: 2, conflicts: [{ key: 'a', winnerDot: 'n1:1', losers: ['n2:1'] }], tombstoned: 1 },
  tasks: { kept: 1, fenced: [{ task: 't', agent: 'a', oldFence: 1, newFence: 2 }], requeued: 3, orphanResults: 4 },
  bft: { resumed: 1, decided: 2, expired: 3 },
  discarded: ['x'],
};
const report: HealReport = {
  ...part,
  id: '1-1',
  start: 1_700_000_000_000,
  detectedMs: 400,
  healedMs: 900,
  class: 'complete',
  sides: [[n1], [n2, n3]],
  leaderBefore: n1,
  leaderAfter: undefined,
  termBefore: 1,
  termAfter: 2,
  reElected: true,
  durationMs: 500,
  notes: ['once'],
};
const summary = {
  epoch: 1,
  term: 2,
  lastIndex: 3,
  lastTerm: 2,
  commitIndex: 2,
  commitTerm: 1,
  head: { index: 2, chain: new Uint8Array(32).fill(4) },
  snapshotIndex: 1,
  gossip: [{ node: n3, counter: 2 ** 32 + 7 }],
  openVotes: 1,
  leases: [{ task: taskId('t'), fence: 5 }],
};
const advert = {
  node: n2,
  boot: 7,
  seq: 8,
  heard: [n1, n2],
  term: 3,
  leader: n3,
  commitIndex: 9,
  electable: true,
  healing: false,
  score: 2,
  signature: new Uint8Array(64).fill(3),
};
export const update = { node: n3, status: 'suspect' as const, incarnation: 4, by: n1 };
export const frames: readonly PartitionFrame[] = [
  { kind: 'adverts', adverts: [advert, { ...advert, node: n3, heard: [], leader: undefined }] },
  { kind: 'own', members: places.members, advert },
  { kind: 'probe', message: { type: 'Probe', nonce: 1, updates: [] } },
  { kind: 'probe', message: { type: 'ProbeRequest', nonce: 2, target: n3, updates: [update] } },
  { kind: 'probe', message: { type: 'Ack', nonce: 1, updates: [] } },
  { kind: 'probe', message: { type: 'Nack', nonce: 2, updates: [] } },
  { kind: 'relay', relayed: { from: n1, to: n2, boot: 5, seq: 6, frame: new Uint8Array([1, 2]), signature: new Uint8Array(64).fill(7) } },
  { kind: 'heal', message: { type: 'Echo', nonce: 1 } },
  { kind: 'heal', message: { type: 'EchoReply', nonce: 1, boot: 2 } },
  { kind: 'heal', message: { type: 'Summary', summary, isAnswer: false } },
  { kind: 'heal', message: { type: 'Mended', heal: 1, forMs: 700, part } },
  { kind: 'heal', message: { type: 'Mended', heal: 1, forMs: 700, part, side: [n1, n2] } },
  { kind: 'heal', message: { type: 'Settled', heal: 1, report } },
];
