import type { VoteCrypto } from '../byzantine/ballots/witness.ts';
import type { Trust } from '../byzantine/certificates/certificate.ts';
import type { AgreementKey, Hashes, Sign, VerifySignature } from '../byzantine/crypto.ts';
import type { EpochConfiguration, MemberIndex } from '../byzantine/epoch.ts';
import type { LogIndex, NodeId } from '../core/ids.ts';
import type { Logger } from '../core/logger.ts';
import type { Clock } from '../core/time.ts';
import type { Budgets } from '../intake/budgets.ts';
import type { Exchange } from '../placement/finding.ts';
import type { VoteStore } from '../storage/store.ts';
import type { BootCounters } from './boot-counters.ts';
import type { TurnChanges, AdaptiveTimeouts } from './turn.ts';
import type { VoteNews } from './vote-views.ts';

export interface VotesOptions {
  readonly self: NodeId;
  readonly configuration: EpochConfiguration;
  /** The log index at which the epoch began; 0 if unknown. */
  readonly from: LogIndex;
  /** Returns the members of an epoch, if this node has verified them. */
  readonly configurationOf: (epoch: number) => EpochConfiguration | undefined;
  /** The kinds that this node approves automatically; `*` means all kinds except those that the log carries out. */
  readonly autoApprove: readonly string[];
  /** True if, as far as this node knows, the other node is a learner that has caught up. */
  readonly mayBecomeVoter: (node: NodeId) => boolean;
  /** True if autopilot's rules permit the exchange, by this node's own observations. */
  readonly approvesExchange?: ((exchange: Exchange) => boolean) | undefined;
  readonly learners: () => readonly NodeId[];
  /** The voters that lost their disks in this epoch; none while it is too soon after their losses before. */
  readonly awaitingRenewal: () => readonly NodeId[];
  /** True if the node lost its disk since the last start. It may have voted without remembering it. */
  readonly hasLostStore: boolean;
}

/** The I/O that votes need. */
export interface VotePorts {
  send(to: NodeId, frame: Uint8Array): void;
  /** The members' budgets for everything but the replica's frames. */
  readonly budgets: Budgets<NodeId>;
  readonly store: VoteStore;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly hashes: Hashes;
  readonly verify: VerifySignature;
  readonly sign: Sign;
  readonly createKey: () => AgreementKey;
  /** True if the member was heard from recently. */
  isReachable(node: NodeId): boolean;
  /** Called when votes have begun or ended here and that is durable. */
  onNews(news: VoteNews): void;
  /**
   * Runs the job after `ms` milliseconds. With 0 it runs soon, but after the messages that have already arrived, so
   * that one turn handles all of them.
   */
  defer(job: () => void, ms: number): void;
  onFatal(error: Error): void;
}

/** Everything that the parts of an epoch's votes share. `Voting` makes it once, and hands it to each of them. */
export interface VoteContext extends Omit<VotesOptions, 'self'>, Omit<VotePorts, 'verify' | 'defer' | 'onFatal'> {
  readonly self: MemberIndex;
  /** The members, with a check of signatures that a member pays for. */
  readonly trust: Trust;
  readonly voteCrypto: VoteCrypto;
  readonly boot: BootCounters;
  readonly turnChanges: TurnChanges;
  readonly timeouts: AdaptiveTimeouts;
}
