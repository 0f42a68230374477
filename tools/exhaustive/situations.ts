import type { Bounds } from './budget.ts';
import type { Choices } from './inputs.ts';
import type { Past } from './invariants.ts';
import type { View } from './view.ts';

const hasCommitted = ({ commits }: Past, words: string): boolean => commits.some(({ entry }) => entry.includes(words));

/** States that a search must reach, or its bounds would be too narrow to mean anything. */
export const goals = {
  'a command is committed': (_, past) => hasCommitted(past, '"'),
  'a second leader is elected': (_, { leaders }) => Object.keys(leaders).length > 1,
  'an entry of term 1 is committed in a later term': (_, { commits }) =>
    commits.some(({ entry, term }) => entry.includes('/1 ') && term > 1),
  'an entry of term 2 is committed': (_, past) => hasCommitted(past, '/2 '),
  'a rejoin entry is saved': (views) => views.some(({ entries }) => entries.some((entry) => entry.includes('rejoin'))),
  'a rejoin entry is committed': (_, past) => hasCommitted(past, 'rejoin'),
  'a node has rejoined and voted': (views) => views.some(({ recovery }) => recovery === 'voting'),
  'a node has rejoined and leads': (views) => views.some(({ recovery, role }) => recovery !== 'unharmed' && role === 'leader'),
  'all nodes are whole': (views) => views.every(({ loss }) => loss === ''),
  'a joint configuration is left': (_, past) => hasCommitted(past, 'leave-joint'),
} satisfies Record<string, (views: readonly View[], past: Past) => boolean>;

export type Goal = keyof typeof goals;

export interface Situation extends Choices {
  readonly name: string;
  /** Commands of a transcript. The messages that they leave in flight may arrive during the search. */
  readonly preparation: readonly string[];
  readonly goals: readonly Goal[];
  /** The bounds for CI, and those for `npm run test:exhaustive`. */
  readonly small: Bounds;
  readonly large: Bounds;
}

/** Without pre-votes and stickiness, an election takes fewer steps and time-outs, and more candidates get votes. */
const plain = 'nodes 3 short-timers';
const asInProduct = 'nodes 3 short-timers pre-vote check-quorum';

const led = ['campaign 1', 'stabilize'];
/** The leader commits an entry that n3 lacks. */
const withoutN3 = ['cut 1 3', 'propose 1 old', 'stabilize', 'heal'];
/** n2 has lost its disk and caught up, and the leader has sent its `rejoin` entry. */
const readmitting = ['lose 2 lost-disk', 'tick 1', 'stabilize', 'tick 1', 'deliver all', 'deliver all'];
const supportedLosses = ['lost-disk', 'lost-log', 'empty-volume'] as const;

export const situations: readonly Situation[] = [
  {
    name: 'a new cluster',
    preparation: [plain],
    goals: ['a second leader is elected', 'a command is committed'],
    small: { steps: 8, timeouts: 2, proposals: 1, crashes: 1 },
    large: { steps: 10, timeouts: 3, heartbeats: 1, proposals: 1, crashes: 1, losses: 1 },
  },
  {
    name: 'a new cluster, with the options of the product',
    preparation: [asInProduct],
    goals: ['a command is committed'],
    small: { steps: 9, timeouts: 2, proposals: 1 },
    large: { steps: 11, timeouts: 3, heartbeats: 1, proposals: 1, crashes: 1, losses: 1 },
  },
  {
    name: 'founders on empty volumes',
    preparation: [asInProduct, 'lose 1 empty-volume', 'lose 2 empty-volume', 'lose 3 empty-volume'],
    losses: ['empty-volume'],
    goals: ['all nodes are whole'],
    small: { steps: 8, timeouts: 3 },
    large: { steps: 11, timeouts: 4, crashes: 1, losses: 1 },
  },
  {
    name: 'a leader with two followers, and every kind of event',
    preparation: [asInProduct, ...led],
    losses: supportedLosses,
    changes: ['auto remove 1'],
    goals: ['a command is committed'],
    small: { steps: 4, timeouts: 2, heartbeats: 1, proposals: 1, crashes: 1, losses: 1, changes: 1, snapshots: 1, sharedTurns: 1 },
    large: { steps: 7, timeouts: 2, heartbeats: 2, proposals: 1, crashes: 1, losses: 1, changes: 1, snapshots: 1, sharedTurns: 1 },
  },
  {
    name: 'figure 8: n1 has an entry of term 1 and leads term 3, and n3 has an entry of term 2',
    preparation: [
      plain,
      ...led,
      'propose 1 old',
      'drop all',
      'campaign 3',
      'deliver all',
      'deliver 2 3',
      'drop all',
      'campaign 1',
      'deliver all',
      'deliver 2 1',
      'drop 3 1',
    ],
    goals: ['an entry of term 1 is committed in a later term', 'an entry of term 2 is committed'],
    small: { steps: 12, timeouts: 1 },
    large: { steps: 12, timeouts: 2, crashes: 1, heartbeats: 1, sharedTurns: 1 },
  },
  {
    name: 'n3 leads term 2, and n1 has a longer log of term 1',
    preparation: [plain, ...led, 'propose 1 old odd', 'drop all', 'campaign 3', 'deliver 3 2', 'deliver 2 3'],
    goals: ['an entry of term 2 is committed'],
    small: { steps: 7, timeouts: 1, heartbeats: 1 },
    large: { steps: 9, timeouts: 2, heartbeats: 1, proposals: 1, snapshots: 1 },
  },
  {
    name: 'a committed entry is on the disks of n1 and n2 only',
    preparation: [plain, ...led, 'propose 1 one', 'stabilize', ...withoutN3],
    // `maybe-new` is safe only because every node has saved a commit index (test/transcripts/unused-copy.txt).
    losses: [...supportedLosses, 'maybe-new'],
    goals: ['a second leader is elected'],
    small: { steps: 7, timeouts: 1, heartbeats: 1, losses: 1 },
    large: { steps: 10, timeouts: 2, heartbeats: 1, losses: 1, crashes: 1 },
  },
  {
    name: 'a committed entry was on the disks of n1 and n2 only, and n2 is on an empty volume',
    preparation: [plain, ...led, ...withoutN3, 'lose 2 empty-volume'],
    losses: supportedLosses,
    goals: ['a second leader is elected'],
    small: { steps: 5, timeouts: 2, losses: 1 },
    large: { steps: 9, timeouts: 2, heartbeats: 1, losses: 1, crashes: 1 },
  },
  {
    name: 'n2 has lost its disk, with the options of the product',
    preparation: [asInProduct, ...led, 'lose 2 lost-disk'],
    goals: ['a node has rejoined and voted', 'a node has rejoined and leads'],
    small: { steps: 18, timeouts: 2, heartbeats: 1 },
    large: { steps: 17, timeouts: 2, heartbeats: 2, crashes: 1 },
  },
  {
    name: 'n2 has lost its disk, and its last acknowledgement is in flight',
    preparation: [plain, ...led, 'propose 1 old', 'deliver 1 2', 'lose 2 lost-disk'],
    goals: ['a rejoin entry is saved'],
    small: { steps: 8, timeouts: 1, heartbeats: 1 },
    large: { steps: 15, timeouts: 1, heartbeats: 1 },
  },
  {
    name: 'n2 has voted for n3 in term 2 and lost its disk, and n1 still leads term 1',
    preparation: [plain, ...led, 'campaign 3', 'deliver 3 2', 'lose 2 lost-disk'],
    goals: ['a rejoin entry is committed'],
    small: { steps: 10, timeouts: 1, heartbeats: 1 },
    large: { steps: 15, timeouts: 2, heartbeats: 1 },
  },
  {
    name: 'n2 has lost its disk, and the leader has only a snapshot',
    preparation: [plain, ...led, 'compact 1', 'lose 2 lost-disk', 'tick 1', 'deliver all', 'deliver all'],
    goals: ['a node has rejoined and voted'],
    small: { steps: 13, timeouts: 1 },
    large: { steps: 17, timeouts: 1, heartbeats: 1, crashes: 1 },
  },
  {
    name: 'the rejoin entry of n2 is in flight',
    preparation: [plain, ...led, ...readmitting],
    goals: ['a node has rejoined and voted'],
    small: { steps: 7, timeouts: 1, crashes: 1, losses: 1 },
    large: { steps: 11, timeouts: 2, heartbeats: 1, crashes: 1, losses: 1, snapshots: 1 },
  },
  {
    name: 'the rejoin entry of n2 is in flight, and so are all messages from before the loss',
    preparation: [plain, ...led, ...withoutN3, ...readmitting],
    hasEchoes: true,
    goals: ['a rejoin entry is committed'],
    small: { steps: 6, timeouts: 1 },
    large: { steps: 10, timeouts: 1, crashes: 1, losses: 1 },
  },
  {
    name: 'n2 has rejoined, and has lost its disk again',
    preparation: [plain, ...led, ...readmitting, 'stabilize', 'lose 2 lost-disk', 'tick 1', 'deliver all', 'deliver all'],
    goals: ['a node has rejoined and voted'],
    small: { steps: 13, timeouts: 1, heartbeats: 1 },
    large: { steps: 15, timeouts: 1, heartbeats: 1, crashes: 1 },
  },
  {
    name: 'n3 is a learner, and the leader may change the members',
    preparation: [plain, ...led, 'change 1 auto add-learner 3', 'stabilize'],
    changes: ['auto add-voter 3', 'auto remove 1', 'auto remove 2'],
    goals: ['a second leader is elected'],
    small: { steps: 9, timeouts: 1, changes: 1, crashes: 1 },
    large: { steps: 9, timeouts: 2, heartbeats: 1, changes: 1, crashes: 1, proposals: 1, losses: 1 },
  },
  {
    name: 'a joint configuration that leaves n3 as the only voter is in flight',
    preparation: [plain, ...led, 'change 1 auto add-learner 1 add-learner 2'],
    goals: ['a joint configuration is left'],
    small: { steps: 7, timeouts: 1, crashes: 1 },
    large: { steps: 9, timeouts: 2, crashes: 1, proposals: 1, sharedTurns: 1 },
  },
];
