import { nextConfiguration, successionAction } from '../../src/byzantine/certificates/epoch-chain.ts';
import type { EpochConfiguration } from '../../src/byzantine/epoch.ts';
import type { GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import { faultTolerance } from '../../src/byzantine/quorum.ts';
import { defined } from '../../src/core/assert.ts';
import { emptyBytes } from '../../src/core/bytes.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { MemberChange } from '../../src/raft/configuration-change.ts';
import { moreSeats } from '../attacks/lies.ts';
import { hold } from '../violation.ts';
import type { Machine } from '../world/machine.ts';
import type { DeciderPorts } from './decider-ports.ts';
import { ShareHolders } from './share-holders.ts';
import { rules } from './signers.ts';
import { castBallots, type Certified, openVote, contextOf, requestOf } from './votes-of-clients.ts';

const patienceMs = 2000;

/**
 * Clients that open votes, and submit the commands and membership changes that were voted on. Liars among them submit
 * others with invalid certificates: forged, for another action, rejected, with too few signatures, or of a past epoch.
 * Any client may change the payload, the subject or one bit of a true certificate, before or after it is carried out.
 */
export class Deciders {
  /** Commands that were acknowledged. */
  carriedOut = 0;
  readonly #ports: DeciderPorts;
  readonly #holders: ShareHolders;
  /** The newest certificates: liars reuse them. */
  #held: Certified[] = [];
  /** Changes that were put to a vote. An approved one must be made, because its epoch can have no other successor. */
  #wanted: { readonly change: MemberChange; readonly action: GuardedAction; readonly epoch: number }[] = [];

  constructor(ports: DeciderPorts) {
    this.#ports = ports;
    this.#holders = new ShareHolders(ports);
  }

  start(count: number): void {
    for (let client = 0; client < count; client++) this.#soon();
    castBallots(this.#ports);
  }

  #soon(): void {
    this.#ports.queue.after(100_000 + this.#below(500_000), () => {
      const node = this.#oneOf(this.#ports.running());
      if (node?.replica !== undefined) {
        this.#holders.check(node.replica);
        this.#makeApproved(node.replica, node);
        this.#decide(node.replica, node);
        this.#enactChanged(node.replica, this.#oneOf(this.#held));
      }
      this.#soon();
    });
  }

  #decide(replica: Replica, node: Machine): void {
    switch (this.#below(14)) {
      case 0:
        return this.#holders.put(replica, this.#below(1000));
      case 1:
      case 2:
        return this.#holders.move(replica, this.#below(1000));
      case 3:
        return this.#change(replica, node);
      case 4:
        return this.#change(this.#liar() ?? replica, undefined);
      case 5:
      case 6:
      case 7:
        return this.#attack(this.#liar() ?? replica);
      case 8:
        return this.#enact(this.#oneOf(this.#held));
      default:
        return this.#vote(node, this.#action(), (vote) => this.#enact(vote));
    }
  }

  #enact(vote: Certified | undefined): void {
    const replica = this.#any();
    if (vote === undefined || replica === undefined) return;
    const { id, action, bytes } = vote;
    replica.requests.ask({ kind: 'enact', action, certificate: bytes }, patienceMs, ({ ok }) => {
      if (!ok) return;
      this.carriedOut++;
      this.#enactChanged(replica, vote);
      if (action.kind === 'secret-unlock') this.#holders.handOver(replica, action.subject.slice('secret:'.length), id);
    });
  }

  /** A success means that this very certificate permits this very action (docs/guide/votes.md). */
  #enactChanged(replica: Replica, vote: Certified | undefined): void {
    if (vote === undefined || this.#below(3) > 0) return;
    const { action, bytes } = vote;
    const bit = this.#below(8 * bytes.length);
    const changes = [
      { what: 'another payload', action: { ...action, payload: `${action.payload} ` }, certificate: bytes },
      { what: 'another subject', action: { ...action, subject: `${action.subject}x` }, certificate: bytes },
      { what: 'another kind', action: { ...action, kind: 'force' }, certificate: bytes },
      { what: `bit ${bit} changed`, action, certificate: bytes.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte)) },
    ];
    const { what, ...changed } = defined(this.#oneOf(changes), 'there are changes');
    replica.requests.ask({ kind: 'enact', ...changed }, patienceMs, ({ ok }) =>
      hold(!ok, 'only-approved-actions-succeed', () => `the certificate of vote ${vote.id} was acknowledged with ${what}`),
    );
  }

  #vote(node: Machine, action: GuardedAction, done: (vote: Certified) => void): void {
    openVote(this.#ports, node, action, (vote) => {
      this.#held = [...this.#held, vote].slice(-50);
      done(vote);
    });
  }

  #attack(replica: Replica): void {
    const { signers } = this.#ports;
    const configuration = this.#current();
    const action = this.#action();
    const other = { ...action, subject: `${action.subject}x` };
    const forged = [
      () => emptyBytes,
      () => Uint8Array.of(1, 2, 3),
      () => signers.certificate(action, { configuration, signers: 1 }).bytes,
      () => signers.certificate(action, { configuration, signers: 2 }).bytes,
      () => signers.certificate(action, { configuration, outcome: 1 }).bytes,
      () => signers.certificate(other, { configuration }).bytes,
      () => signers.certificate({ ...action, kind: 'evict' }, { configuration }).bytes,
      () => signers.certificate({ ...action, payload: `${action.payload} ` }, { configuration }).bytes,
      () =>
        signers.certificate(action, { configuration: { ...configuration, epoch: Math.max(0, configuration.epoch - 1) }, signers: 2 }).bytes,
    ];
    const bytes = this.#oneOf(forged)?.() ?? emptyBytes;
    replica.requests.ask({ kind: 'enact', action, certificate: bytes }, patienceMs, ({ ok }) =>
      hold(!ok, 'certified-only', () => 'an unapproved command was acknowledged'),
    );
  }

  /** Adds or removes a voter: after a vote at `proposer`, or without approval. */
  #change(replica: Replica, proposer: Machine | undefined): void {
    const { signers } = this.#ports;
    const { voters, learners, outgoing } = replica.raft.configuration;
    // After the faults a new epoch would hide that a member may not vote in this one.
    if (outgoing.length > 0 || this.#ports.isHealed() || this.#ports.hasAutopilot) return;
    const configuration = this.#current();
    const outside = signers.ids.filter((id) => !voters.includes(id));
    const newcomer = this.#oneOf(outside);
    const attackers = voters.filter((id) => this.#ports.isAttacker(id)).length;
    const leaver = faultTolerance(voters.length - 1) >= Math.max(1, attackers) && this.#below(2) === 0 ? this.#oneOf(voters) : undefined;
    const change: MemberChange | undefined =
      leaver !== undefined
        ? { type: 'remove', node: leaver }
        : newcomer && { type: learners.includes(newcomer) ? 'add-voter' : 'add-learner', node: newcomer };
    if (change === undefined) return;
    const after =
      change.type === 'remove'
        ? voters.filter((id) => id !== change.node)
        : change.type === 'add-voter'
          ? [...voters, change.node]
          : voters;
    const next = nextConfiguration(rules, configuration, after);
    if (next === undefined || after === voters) return this.#ask(replica, change, '');
    if (proposer === undefined) {
      const context = this.#below(2) === 0 ? '' : contextOf(this.#oneOf(this.#held)?.bytes ?? emptyBytes);
      return this.#ask(replica, change, context);
    }
    this.#hideSeats(configuration, next);
    const action = successionAction(configuration, next);
    this.#wanted = [...this.#wanted.filter(({ epoch }) => epoch >= configuration.epoch), { change, action, epoch: configuration.epoch }];
    return this.#vote(proposer, action, ({ bytes }) => this.#ask(this.#any() ?? replica, change, contextOf(bytes)));
  }

  /** Liars propose the wanted change first, with more seats for themselves. */
  #hideSeats(current: EpochConfiguration, next: EpochConfiguration): void {
    for (const { id, votes } of this.#ports.running())
      if ((this.#ports.isLying(id) || this.#ports.isAttacker(id)) && next.members.some(({ nodeId }) => nodeId === id))
        votes?.open(requestOf(moreSeats(id, current, next), patienceMs), undefined, () => {});
  }

  #makeApproved(replica: Replica, { votes }: Machine): void {
    for (const { change, action } of this.#wanted) {
      const found = votes?.succession(action);
      if (found?.state === 'approved') this.#ask(replica, change, contextOf(found.certificate));
    }
  }

  #ask(replica: Replica, change: MemberChange, context: string): void {
    replica.requests.ask({ kind: 'members', change: { transition: 'auto', changes: [change], context } }, patienceMs, () => {});
  }

  /** The newest epoch that an honest node knows. */
  #current(): EpochConfiguration {
    let newest = this.#ports.signers.founding;
    for (const { guard } of this.#replicas()) if (guard !== undefined && guard.current.epoch > newest.epoch) newest = guard.current;
    return newest;
  }

  #action(): GuardedAction {
    const number = this.#below(1000);
    return this.#below(2) === 0
      ? { kind: 'deployment-approve', subject: `deploy:${number}`, payload: '' }
      : this.#holders.opening(this.#any(), number);
  }

  #liar(): Replica | undefined {
    return this.#oneOf(this.#replicas().filter(({ id }) => this.#ports.isLying(id)));
  }

  #any(): Replica | undefined {
    return this.#oneOf(this.#replicas());
  }

  #replicas(): readonly Replica[] {
    return this.#ports.running().flatMap(({ replica }) => replica ?? []);
  }

  #oneOf<T>(things: readonly T[]): T | undefined {
    return things[things.length === 0 ? 0 : this.#below(things.length)];
  }

  #below(bound: number): number {
    return this.#ports.random.below(bound);
  }
}
