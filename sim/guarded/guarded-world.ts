import { decodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { members } from '../../src/raft/configuration.ts';
import type { Entry } from '../../src/raft/messages.ts';
import { CertificateGuard, type CertificateGuardOptions, type Judged } from '../../src/replica/guarded/certificate-guard.ts';
import { isVoteFrame } from '../../src/voting/vote-links.ts';
import type { Voting } from '../../src/voting/voting.ts';
import { isGossipFrame } from '../../src/wire/gossip.ts';
import type { GuardedEntry } from '../../src/wire/guarded.ts';
import { isPartitionFrame } from '../../src/wire/partition.ts';
import { StatusLies } from '../attacks/status-lies.ts';
import { CertifiedOnly } from '../invariants/approvals.ts';
import { LoggedVotesHold } from '../invariants/logged-votes.ts';
import { isBetrayed } from '../plan/plan.ts';
import { hold } from '../violation.ts';
import { buildOf } from '../world/build.ts';
import type { Machine } from '../world/machine.ts';
import { foundingOf } from '../world/node-process.ts';
import { simulatedKeys } from '../world/simulated-keys.ts';
import { World, type WorldOptions } from '../world/world.ts';
import { Askers } from './askers.ts';
import { BallotsInTime } from './ballots-in-time.ts';
import type { DeciderPorts } from './decider-ports.ts';
import { Deciders } from './deciders.ts';
import { rules, Signers } from './signers.ts';
import { changeAgain, endLoggedVotes, voteAgain } from './still-voting.ts';
import { VoteChecker } from './vote-checker.ts';
import { VoteLies } from './vote-lies.ts';

const streams = { deciders: 11, lies: 14, askers: 1004 };

/** A world with certificates: the nodes' keys, the clients that open votes, the liars, and the invariants of votes. */
export class GuardedWorld {
  readonly world: World;
  readonly #voteChecker: VoteChecker;
  readonly #deciders: Deciders;
  readonly #askers: Askers | undefined;
  /** Undefined if a node may get a copy of its disk from before the loss. */
  readonly #abstention: ForgetfulMembersAbstain | undefined;
  /** By node. */
  readonly #lies: readonly { readonly votes: VoteLies; readonly status: StatusLies }[];

  constructor(options: WorldOptions) {
    const { nodes, founders } = options.plan;
    const signers = new Signers(nodes, founders);
    const { ids, founding } = signers;
    const isAttacker = (id: NodeId): boolean => this.world.observer.attackers.has(id);
    const isLying = (id: NodeId): boolean => this.world.lying.has(id);
    const runsEarlierBuild = (node: NodeId): boolean =>
      this.world.machines.some(({ id, release }, index) => id === node && buildOf(index, release, options.earlier) === options.earlier);
    const voteChecker = new VoteChecker(isAttacker, new BallotsInTime(options.plan, () => this.world.queue.nowUs, runsEarlierBuild));
    this.#voteChecker = voteChecker;
    if (!options.plan.steps.some(({ action }) => action.kind === 'restore')) this.#abstention = new ForgetfulMembersAbstain();
    this.world = new World({
      ...options,
      ids,
      guardOf: (_id, lies) => new LyingGuard({ rules, founding }, lies),
      onSend: (from, frame) => this.#onSend(from, frame),
      invariants: [new CertifiedOnly(foundingOf(options.plan, ids), voteChecker, isLying), new LoggedVotesHold()],
    });
    const random = this.world.stream(streams.lies);
    this.#lies = ids.map((id) => ({
      votes: new VoteLies(id, voteChecker, random),
      status: new StatusLies({ id, clusterTag: 7, keys: simulatedKeys(id), random }),
    }));
    const { queue, machines } = this.world;
    const ports: DeciderPorts = {
      queue,
      random: this.world.stream(streams.deciders),
      signers,
      voteChecker,
      running: () => machines.filter(({ isUp, isPaused }) => isUp && !isPaused),
      isLying,
      isAttacker,
      isHealed: () => this.world.isHealed,
      hasAutopilot: this.world.autopilotChecker !== undefined,
      isBetrayed: isBetrayed(options.plan),
    };
    this.#deciders = new Deciders(ports);
    if (options.plan.clients.areAsking === true) this.#askers = new Askers({ ...ports, random: this.world.stream(streams.askers) });
  }

  get counts() {
    return { votesDecided: this.#voteChecker.decided, decisionsApplied: this.#deciders.carriedOut };
  }

  start(deciders: number): void {
    this.#deciders.start(deciders);
    this.#askers?.start();
  }

  /** Call it once the world has healed. */
  voteAgain(): void {
    voteAgain(this.world);
    if (this.#askers !== undefined) endLoggedVotes(this.world);
  }

  /** Call it once the attacks have ended too. */
  changeAgain(): void {
    changeAgain(this.world);
  }

  /** Notes the frames of votes, and lets an attacker change the frames of its node. */
  #onSend({ index, id, replica, votes }: Machine, frame: Uint8Array): readonly Uint8Array[] {
    const isVote = votes !== undefined && isVoteFrame(frame);
    if (isVote) this.#voteChecker.onSent(id, votes, frame);
    if (isVote) this.#abstention?.onSent(id, votes);
    const lies = this.#lies[index];
    if (!this.world.attackers.has(index, 'attack') || replica === undefined || lies === undefined) return [frame];
    if (isVote) return lies.votes.twist(votes, frame);
    const all = members(replica.raft.configuration);
    if (isGossipFrame(frame)) return [...lies.status.aboutGossip(all, frame), frame];
    return isPartitionFrame(frame) ? [...lies.status.aboutAdverts(all, frame, !this.world.isHealed), frame] : [frame];
  }
}

/**
 * A member that has lost its records of an epoch in which it could vote takes no part in that epoch again, also after a
 * restart (docs/guide/votes.md). A second ballot needs a rare history, but the permission to cast one shows at once.
 */
class ForgetfulMembersAbstain {
  readonly #seen = new Map<NodeId, { readonly epoch: number; hasForgotten: boolean }>();

  /** The member sends a frame of votes, so what it believes is durable. */
  onSent(id: NodeId, { mayVote, configuration: { epoch } }: Voting): void {
    const seen = this.#seen.get(id);
    if (seen?.epoch !== epoch) {
      if (mayVote) this.#seen.set(id, { epoch, hasForgotten: false });
    } else if (seen.hasForgotten) hold(!mayVote, 'forgetful-members-abstain', () => `${id} may vote again in epoch ${epoch}`);
    else seen.hasForgotten = !mayVote;
  }
}

/**
 * A guard that accepts every entry into the log while its node lies, both as leader and as follower. It still checks
 * entries correctly when they are applied.
 */
class LyingGuard extends CertificateGuard {
  readonly #lies: () => boolean;

  constructor(options: CertificateGuardOptions, lies: () => boolean) {
    super(options);
    this.#lies = lies;
  }

  override refusalOf(...of: Parameters<CertificateGuard['refusalOf']>): ReturnType<CertificateGuard['refusalOf']> {
    return this.#lies() ? undefined : super.refusalOf(...of);
  }

  override flawOf(...of: Parameters<CertificateGuard['flawOf']>): ReturnType<CertificateGuard['flawOf']> {
    return this.#lies() ? undefined : super.flawOf(...of);
  }

  override admit(entry: GuardedEntry, changes: readonly Entry[]): Judged {
    const judged = super.admit(entry, changes);
    if (judged.ok || !this.#lies()) return judged;
    const proposal = decodeCertificate(this.hashes, entry.certificate)?.proposal.id ?? '';
    const { ts, certificate: _certificate, ...action } = entry;
    return {
      ok: true,
      ts,
      command: { ...action, proposal, payloadDigest: '', epoch: 0, proposer: 0, proposerSeq: 0, notAfterMs: Number.MAX_SAFE_INTEGER },
    };
  }
}
