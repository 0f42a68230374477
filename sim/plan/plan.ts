import type { ByRegion, Layout } from '../../src/placement/layout.ts';

/**
 * The nodes that a step affects: a number from 0, or a role at the moment when the step begins. `others`: all nodes
 * that the step doesn't name. `it`: the node at which the event happened that the step follows.
 */
export type Target = number | 'leader' | 'follower' | 'others' | 'all' | 'it';

export type Action =
  /** Nodes of different groups can't reach each other. */
  | { readonly kind: 'split'; readonly groups: readonly (readonly Target[])[] }
  /** Frames from the first group to the second are lost; the other direction works. */
  | { readonly kind: 'cut'; readonly groups: readonly (readonly Target[])[] }
  /** The outer groups reach each other only through the middle one. */
  | { readonly kind: 'bridge'; readonly groups: readonly (readonly Target[])[] }
  /** Frames from the first group to the second are held back until the step is over, and then all arrive. */
  | { readonly kind: 'clog'; readonly groups: readonly (readonly Target[])[] }
  /**
   * While the step lasts, every new leader is killed or cut off after at most this many frames. Entries that reached
   * only a few nodes pile up (Raft figure 8).
   */
  | { readonly kind: 'ambush'; readonly frames: number }
  /** Makes these nodes the voters, in as many membership changes as it takes. */
  | { readonly kind: 'members'; readonly who: readonly Target[] }
  /** Writes a layout that has these regions as its leaders, and is otherwise the same. */
  | { readonly kind: 'prefer'; readonly regions: readonly string[] }
  /** Transfers leadership to the first of these nodes. */
  | { readonly kind: 'transfer'; readonly who: readonly Target[] }
  /**
   * Restarts the node as another version of the program, which its peers can't understand. Restarts it as this version
   * when the step is over.
   */
  | { readonly kind: 'skew'; readonly who: readonly Target[] }
  /**
   * While the step lasts, these nodes accept entries into their logs that no certificate permits, both as leaders and
   * as followers.
   */
  | { readonly kind: 'lie'; readonly who: readonly Target[] }
  /** Claims to lead the next term, with messages of every kind, although no one elected these nodes. */
  | { readonly kind: 'usurp'; readonly who: readonly Target[] }
  /** Asks for votes and names later terms, to end the leader's term or to prevent an election. */
  | { readonly kind: 'unseat'; readonly who: readonly Target[] }
  /** Asks for votes in the next term, without a wish to lead it. */
  | { readonly kind: 'nag'; readonly who: readonly Target[] }
  /** These nodes send lies of all kinds. If the step outlasts the plan, they go on while the cluster recovers. */
  | { readonly kind: 'attack'; readonly who: readonly Target[] }
  /** These nodes change single fields of their frames, except fields that others have to believe. Part of `attack`. */
  | { readonly kind: 'twist'; readonly who: readonly Target[] }
  /**
   * Like `twist`, in all fields. Raft promises nothing then. So the run checks only that no node throws and that votes
   * and certificates are safe, and ends with the faults.
   */
  | { readonly kind: 'betray'; readonly who: readonly Target[] }
  /** The frames of these nodes have valid MACs, and every signature in them is wrong. */
  | { readonly kind: 'forge'; readonly who: readonly Target[] }
  /** Clients send so many requests at once. Each value or payload has at least `bytes`. */
  | { readonly kind: 'burst'; readonly count: number; readonly of: 'writes' | 'tasks'; readonly bytes: number }
  /** Clients send nothing, except people, rivals and deciders. */
  | { readonly kind: 'silence' }
  /** Isolates every node from all others. */
  | { readonly kind: 'shatter' }
  /** Power loss: each write in flight reaches the disk or not. The node restarts when the step is over. */
  | { readonly kind: 'crash'; readonly who: readonly Target[] }
  /** `kill -9`: written data can be read at the next start. It is lost only if the power fails before it was synced. */
  | { readonly kind: 'kill'; readonly who: readonly Target[] }
  /** An orderly stop: the node ends the HTTP requests that wait, and its process ends a moment later. */
  | { readonly kind: 'stop'; readonly who: readonly Target[] }
  /** Like `crash`, and the disk is lost with all its data. */
  | { readonly kind: 'lose'; readonly who: readonly Target[] }
  /** The same without a trace, also of a majority of the founders. */
  | { readonly kind: 'wipe'; readonly who: readonly Target[] }
  /** Like `lose`, but the directory says that the node has never run. */
  | { readonly kind: 'blank'; readonly who: readonly Target[] }
  /**
   * Like `crash`, and a bit on the disk is flipped. Either that has no effect, or the node detects it and rejoins as
   * after `lose`.
   */
  | { readonly kind: 'flip'; readonly who: readonly Target[] }
  /**
   * Like `crash`, and the disk is replaced by a copy from before the last start. The node detects it and rejoins as
   * after `lose`.
   */
  | { readonly kind: 'revert'; readonly who: readonly Target[] }
  /**
   * Like `crash`, and the whole data directory is replaced by a copy, for which the node was stopped this long ago. The
   * others show the node what it has signed since, and it rejoins as after `lose`.
   */
  | { readonly kind: 'restore'; readonly who: readonly Target[]; readonly agoMs: number }
  /** Saves a snapshot file from the node. When the run is over, a new cluster is founded from it and used. */
  | { readonly kind: 'recover'; readonly who: readonly Target[] }
  /** Makes one join token that lives as long as the step lasts. All these nodes use it, this much later. */
  | { readonly kind: 'join'; readonly who: readonly Target[]; readonly afterMs: number }
  /** Deletes a secret through the node, once deciders have stored one. */
  | { readonly kind: 'erase'; readonly who: readonly Target[] }
  /**
   * While the step lasts, a client reads the history at all nodes, and erases tasks of its own. The history's disk
   * of these nodes has faults meanwhile.
   */
  | { readonly kind: 'archive'; readonly who: readonly Target[] }
  /** While the step lasts, the rows of one batch are submitted, read and retried at these nodes. */
  | { readonly kind: 'batch'; readonly who: readonly Target[] }
  /** Stops the node, and starts it as the release whose newest state version is this one when the step is over. */
  | { readonly kind: 'install'; readonly who: readonly Target[]; readonly release: number }
  /** Like `crash`, and an entry on the disk is damaged. The node still votes, and gets its log from the others. */
  | { readonly kind: 'spoil'; readonly who: readonly Target[] }
  /**
   * An entry on the disk is damaged while the node runs. When the step is over, a check must have found it, and the
   * node must have started again.
   */
  | { readonly kind: 'rot'; readonly who: readonly Target[] }
  /**
   * Like `crash`, and a committed entry on the disk is replaced by another with valid checksums. The nodes must have
   * detected it when the step is over; the disk is then emptied.
   */
  | { readonly kind: 'rewrite'; readonly who: readonly Target[] }
  /**
   * Changes the state in the node's memory. When the step is over, an audit must have detected it and the node must
   * have installed the state of another node: see `auditMs`.
   */
  | { readonly kind: 'corrupt'; readonly who: readonly Target[] }
  /** Asks the node to finish an upgrade. If the step lasts, the node must have the newest state version at its end. */
  | { readonly kind: 'upgrade'; readonly who: readonly Target[] }
  | { readonly kind: 'pause'; readonly who: readonly Target[] }
  /** The disk's next write fails (EIO, ENOSPC): the node stops, and restarts when the step is over. */
  | { readonly kind: 'fail'; readonly who: readonly Target[] }
  /** All writes fail: the node stops, and its supervisor restarts it without success until the step is over. */
  | { readonly kind: 'full'; readonly who: readonly Target[] }
  /** The disk's next write fails, and so does every read and write after it, in all starts until the step is over. */
  | { readonly kind: 'break'; readonly who: readonly Target[] }
  /** `kill -9`, and then all reads from the disk fail: the node can't start until the step is over. */
  | { readonly kind: 'unreadable'; readonly who: readonly Target[] }
  /** The free space on the disk runs short, so the node rejects new data. */
  | { readonly kind: 'short'; readonly who: readonly Target[] }
  /** Every write takes at least this long. */
  | { readonly kind: 'slow'; readonly who: readonly Target[]; readonly ms: number }
  /** The wall clock jumps. */
  | { readonly kind: 'clock'; readonly who: readonly Target[]; readonly ms: number }
  /** Timers run faster (positive) or slower (negative) by this percentage. */
  | { readonly kind: 'drift'; readonly who: readonly Target[]; readonly percent: number };

/** The work of an administrator (`sim/admin`). */
export type AdminAction = Extract<Action, { readonly kind: 'recover' | 'join' | 'erase' | 'archive' | 'batch' }>;

export const isAdminAction = ({ kind }: Action): boolean =>
  kind === 'recover' || kind === 'join' || kind === 'erase' || kind === 'archive' || kind === 'batch';

/** The events that a step can follow (`sim/world/triggers.ts`). */
export const triggers = ['election', 'hand-over', 'members', 'save', 'vote', 'snapshot', 'install'] as const;
/** The events of Byzantine votes. Random plans draw no step for them. */
export const voteTriggers = ['proposal', 'certificate'] as const;
export type Trigger = (typeof triggers | typeof voteTriggers)[number];

/** One fault: when it begins and how long it lasts, in virtual milliseconds. */
export interface Step {
  readonly atMs: number;
  readonly forMs: number;
  readonly action: Action;
  /**
   * The fault begins `afterUs` after the first such event from `atMs` on. With `repeats`, the step waits for the next
   * one whenever its fault is over.
   */
  readonly on?: { readonly trigger: Trigger; readonly afterUs: number; readonly repeats: boolean };
}

/** A line of a scenario, counted from 1, without its comment. */
export interface Line {
  readonly number: number;
  readonly text: string;
}

/** A line that makes steps. They all have its very `action`, and there may be none. */
export interface FaultLine extends Line {
  readonly action: Action;
  readonly firstMs: number;
  readonly forMs: number;
  readonly trigger: Trigger | undefined;
}

/** A line that had no effect, or not each time. */
export interface IneffectiveLine extends Line {
  readonly why: string;
}

export interface ScenarioLines {
  readonly faults: readonly FaultLine[];
  /** Header lines that a later one replaces. */
  readonly replaced: readonly IneffectiveLine[];
}

/** The behaviour of the links. Chances are per 10,000 frames. */
export interface NetworkFaults {
  readonly minDelayUs: number;
  readonly maxDelayUs: number;
  readonly lossChance: number;
  readonly duplicateChance: number;
  /** Chance of a frame that takes a hundred times as long, and so arrives late and out of order. */
  readonly tailChance: number;
  /** As over TCP: a lost frame is sent again after a timeout, and the frames behind it wait. */
  readonly isTcp?: boolean;
}

/** The time that frames take between two nodes, each way, in place of the network's delay. */
export interface LinkDelay {
  readonly between: readonly [number, number];
  readonly delayUs: number;
}

/** Where the nodes are. Those that the layout doesn't need as voters begin as spares (`sim/plan/regions.ts`). */
export interface Regions {
  readonly nodes: ByRegion;
  /** That of the genesis. */
  readonly layout: Layout;
  /** The round trip between any two regions, unless `links` has another. */
  readonly rttMs: number;
  /** Nodes with the setting `lead = "last"`. */
  readonly last: readonly number[];
}

/** The nodes' settings `heartbeat` and `election-timeout`. */
export interface Timeouts {
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
}

export const defaultTimeouts: Timeouts = { heartbeatMs: 100, electionTimeoutMs: 1000 };

/** One of these nodes acknowledges a write, or leads, at some moment of a window. If negated, none of them does. */
export interface Expectation {
  /** `voters`: all of these nodes vote. */
  readonly what: 'writable' | 'leader' | 'voters';
  readonly isNegated: boolean;
  /** Empty for any node. */
  readonly who: readonly Target[];
  readonly afterMs: number;
  readonly withinMs: number;
}

export interface DiskSpeed {
  readonly minWriteUs: number;
  readonly maxWriteUs: number;
  /** Added for each byte of the log and of snapshots. */
  readonly byteUs?: number;
  /** Half of a node's own snapshots take up to so much longer, as those of a large state do. */
  readonly snapshotMs?: number;
}

/** How long a machine is busy for each job, each byte that it sends or receives, and each applied command. */
export interface WorkCosts {
  readonly jobUs: number;
  readonly byteUs: number;
  readonly commandUs: number;
}

/** The limits of `StateLimits` and `QueueLimits` that clients and invariants can cope with, and their lowest values. */
export const leastLimits = {
  maxTasks: 1,
  maxTerminal: 1,
  retentionMs: 1,
  maxKeys: 1,
  maxSessions: 2,
  sessionTtlMs: 500,
  maxSessionResults: 4,
  idempotencyMs: 1,
  maxMovesPerTick: 1,
  maxPending: 4,
  maxUnapplied: 1,
  maxClaims: 1,
  maxEvents: 1,
} as const;

/** The limits that may be small beside people: they refuse no task and no key. */
export const limitsOfPeople: readonly string[] = ['sessionTtlMs', 'maxMovesPerTick', 'maxUnapplied'];

export type SmallLimits = { readonly [Name in keyof typeof leastLimits]?: number };

/** The production store on a virtual disk, or a faster equivalent in memory. */
export type StorageKind = 'level' | 'memory';

/** How many of each kind of client a world has. */
export interface Clients {
  readonly writers: number;
  readonly readers: number;
  readonly agents: number;
  /**
   * Clients that submit commands which need the members' approval, some of them with forged certificates. With any, the
   * nodes have keys and verify certificates.
   */
  readonly deciders: number;
  /** The deciders also ask for votes through the log: by idempotency keys, and for the approvals of tasks. */
  readonly areAsking?: boolean;
  /** Workers that use the unmodified client library, and clients that submit tasks to them. */
  readonly people: number;
  /** The clocks of these workers are as slow as leases allow. */
  readonly areLagging?: true;
  /** Their clocks jump while handlers run, as when a machine with workers and nodes has slept. */
  readonly areSleepy?: true;
  /** Patient workers lose their links for a long time. */
  readonly arePatient?: true;
  /** People submit runs of alike tasks, and most handlers end at once. So their workers claim ahead. */
  readonly areQuick?: true;
  /** The people's handlers write output and attach files. */
  readonly areChatty?: true;
  /** Further workers run handlers with steps, waits and children. */
  readonly areStepping?: true;
  /** Further programs take locks. */
  readonly areLocking?: true;
  /** Users of the client library that submit in bulk. With any, others compete for ids, and one reads slowly. */
  readonly rivals?: number;
  /** The rivals instead read at all nodes what they write, and give up on calls. */
  readonly areImpatient?: true;
  /** Beside the rivals, programs watch a prefix. They are slow, frozen and cut off. */
  readonly areWatching?: true;
  /** Users of the client library that run drawn programs of steps, calls, waits and votes, one after another. */
  readonly teams?: number;
  /**
   * Clients that use queues, gates, groups and schedules. With any, six agents and an operator of their own join them.
   */
  readonly tenants?: number;
  /** Clients that each keep a key with a time to live. With any, others read with `maxAge`. */
  readonly sessions?: number;
  /** Agents that publish values by gossip. The clocks of their world must agree. */
  readonly publishers?: number;
  /** Agents that have several claims at once, withdraw them and lose answers. */
  readonly claimers?: number;
  /** Agents that answer races with `agree`. A person picks where they don't agree. */
  readonly models?: number;
  /** The keys of the writers and readers; 8 by default. */
  readonly keys?: number;
  /** Writers and agents send their commands in batches. */
  readonly areJoined?: boolean;
}

/**
 * All that happens to a world. The plan and a seed for the random choices (delays, losses, election timeouts) replay a
 * run.
 */
export interface Plan {
  readonly title: string;
  readonly nodes: number;
  /** Cells of `nodes` nodes each; one by default. */
  readonly cells?: number;
  /** The cell that a world of this plan is. No text has it. */
  readonly cell?: { readonly number: number; readonly of: number };
  /** The first so many nodes are the voters at the beginning. With regions the others are spares, else no members. */
  readonly founders: number;
  /** Virtual milliseconds with faults. After them the faults end and the cluster must recover. */
  readonly faultyMs: number;
  readonly network: NetworkFaults;
  readonly disk: DiskSpeed;
  readonly storage: StorageKind;
  readonly clients: Clients;
  /** Bytes of log after which a node takes a snapshot. */
  readonly snapshotBytes: number;
  /**
   * Maximum bytes of entries in one AppendEntries. With a low value, followers often have only part of what the leader
   * sent.
   */
  readonly appendBytes: number;
  /** State version that the log begins with; the newest by default. */
  readonly stateVersion?: number;
  /** The newest state version that the nodes know at first; this release's by default. */
  readonly release?: number;
  /** Equal on all nodes; those of production by default. */
  readonly limits?: SmallLimits;
  /** By default work takes no time. */
  readonly work?: WorkCosts;
  /** Time between two audits of the state; no audits by default. */
  readonly auditMs?: number;
  /** Nodes differ in how much they send and when they compact, as in a cluster whose settings are being changed. */
  readonly mixed: boolean;
  /** How the nodes confirm linearizable reads. */
  readonly reads: 'safe' | 'lease';
  readonly timeouts?: Timeouts;
  readonly links?: readonly LinkDelay[];
  readonly regions?: Regions;
  /** Autopilot acts with these times. By default it only advises. */
  readonly autopilot?: { readonly replaceAfterMs: number; readonly stableForMs: number };
  /** Names of the first nodes, for people. */
  readonly names?: readonly string[];
  /** No crash or kill is skipped to keep a majority. A kill resets all connections, and a crash none. */
  readonly isExact?: boolean;
  /** Steps of a drill of the state machine and the scheduler, before the world starts. */
  readonly drillSteps?: number;
  /** Small worlds that each judge of `sim/judges` draws, before the world starts. */
  readonly judgedWorlds?: number;
  /** After the healing the clients submit tasks again, and go on for so long once no fault has an effect. */
  readonly calmMs?: number;
  /** After the healing all clients stop, and the nodes' tables must become empty. */
  readonly endsQuietly?: boolean;
  /** The genesis has only the founders, and nodes connect only to those that they know (`GatedWorld`). */
  readonly hasGates?: boolean;
  /** The setting `machine` of each node. With it, all nodes have the role `auto`. */
  readonly machines?: readonly string[];
  readonly expectations?: readonly Expectation[];
  /** `off`: nodes neither watch their links nor gossip. Both calm elections, and so may hide bugs of Raft. */
  readonly watch?: 'on' | 'off';
  /** Sorted by start time. */
  readonly steps: readonly Step[];
  /** The lines of a written scenario. A drawn plan has none, and may leave faults out. */
  readonly lines?: ScenarioLines;
}

/** True if members lie in fields that Raft has to believe. */
export const isBetrayed = ({ steps }: Plan): boolean => steps.some(({ action }) => action.kind === 'betray');

/** False if nodes become members without a join. The others would not know their addresses. */
export const mayHaveGates = ({ steps, clients, regions, cells }: Plan): boolean =>
  clients.deciders === 0 && (regions ?? cells) === undefined && !steps.some(({ action }) => action.kind === 'members');

/** Maximum number of nodes in a plan. */
export const maxNodes = 15;

export const calmNetwork: NetworkFaults = { minDelayUs: 200, maxDelayUs: 1000, lossChance: 0, duplicateChance: 0, tailChance: 0 };
export const calmDisk: DiskSpeed = { minWriteUs: 100, maxWriteUs: 500 };
/** Small, so that a run of a minute takes snapshots and sends some. */
const defaultSnapshotBytes = 8000;
const defaultAppendBytes = 1_000_000;
const defaultClients: Clients = { writers: 3, readers: 1, agents: 3, deciders: 0, people: 0 };

/** A plan without faults. */
export const calmPlan: Plan = {
  title: '',
  nodes: 5,
  founders: 5,
  faultyMs: 20_000,
  network: calmNetwork,
  disk: calmDisk,
  storage: 'memory',
  clients: defaultClients,
  snapshotBytes: defaultSnapshotBytes,
  appendBytes: defaultAppendBytes,
  mixed: false,
  reads: 'safe',
  steps: [],
};

/** True for the default timeouts and links, for which the bounds on how clients are treated are made. */
export const isUsual = ({ timeouts, links, regions }: Plan): boolean =>
  timeouts === undefined && links === undefined && regions === undefined;

/** True if the fault must be repaired when its step is over. Any other fault may prevent that. */
export const hasDeadline = ({ action: { kind }, forMs }: Step): boolean =>
  kind === 'rot' || kind === 'rewrite' || kind === 'corrupt' || (kind === 'upgrade' && forMs > 0);
