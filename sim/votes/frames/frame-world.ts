import type { MemberIndex } from '../../../src/byzantine/epoch.ts';
import { isAnnouncement } from '../../../src/byzantine/channel/key-announcement.ts';
import type { ProposalId } from '../../../src/byzantine/proposal.ts';
import { byzantineQuorum } from '../../../src/byzantine/quorum.ts';
import type { Outcome } from '../../../src/byzantine/ballots/witness.ts';
import type { NodeId } from '../../../src/core/ids.ts';
import { type Random, SeededRandom } from '../../../src/core/random.ts';
import type { VoteRequest } from '../../../src/voting/vote-views.ts';
import { EventQueue } from '../../event-queue.ts';
import { Trace } from '../../trace.ts';
import { hold } from '../../violation.ts';
import { membersOf, type VotePlan } from '../vote-plan.ts';
import type { VoteCounts } from '../vote-world.ts';
import { type DriverListener, DriverProcess } from './driver-process.ts';
import { Electorate } from './electorate.ts';
import { type Attack, FrameLiar } from './frame-liar.ts';
import { checkJournalFuture } from './journal-future.ts';
import { StoredVoteDisk, VoteDisk } from './vote-disk.ts';
import { epochOf, recordsIn, FrameObserver } from './frame-observer.ts';

const electorates = new Map<number, Electorate>();

/** Keys are expensive to make, so all runs share them. */
function electorateOf(n: number): Electorate {
  return electorates.getOrInsertComputed(n, () => new Electorate(n));
}

const optionNames = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const ballotsEveryMs = 20;
const seekEveryMs = 200;
const repeatEveryMs = 500;
/** Calm time after which every message in flight has arrived. */
const settleUs = 300_000;
const lookEveryUs = 20_000;
/** Maximum delay between two members' entry into an epoch. */
const maxEpochLagMs = 300;

/**
 * The plan's members with the production driver, real keys, encoding, frames and MACs, on the plan's network. Liars lie
 * at the level of bytes.
 */
export class FrameWorld implements DriverListener {
  readonly queue = new EventQueue();
  readonly trace: Trace;
  readonly observer: FrameObserver;
  readonly counts: VoteCounts = { messages: 0, lost: 0, crashes: 0, writes: 0, evidence: 0 };
  readonly #plan: VotePlan;
  readonly #random: Random;
  readonly #electorate: Electorate;
  readonly #processes: readonly DriverProcess[];
  readonly #honest: readonly DriverProcess[];
  readonly #liars = new Map<MemberIndex, FrameLiar>();
  /** Opened votes, with the process that was asked to open each. */
  readonly #opened = new Map<ProposalId, DriverProcess>();
  /**
   * Number of membership changes. The members stay the same, but keys and frames of one epoch are not valid in the
   * next.
   */
  readonly #epochs: number;
  #reach: readonly number[];
  #isCalm = false;

  constructor(plan: VotePlan, random: Random, onLine?: (line: string) => void) {
    const { n, lies, opinions } = plan;
    this.#plan = plan;
    this.#random = random;
    this.#electorate = electorateOf(n);
    this.trace = new Trace(() => this.queue.nowUs, { onLine });
    const liars = [...lies.keys()].filter((member) => lies[member] !== undefined);
    this.observer = new FrameObserver(this.#electorate, new Set(liars));
    this.#epochs = Math.max(0, random.below(5) - 2);
    this.#reach = plan.rounds[0]?.reach ?? plan.calmReach;
    const parts = { electorate: this.#electorate, queue: this.queue, random, listener: this };
    // Applies to one run of four. It isn't drawn, because an extra draw would change the rest of the run.
    const isStored = (plan.rounds[0]?.untilMs ?? 0) % 4 === 0;
    this.#processes = membersOf(lies).map((member, index) => {
      // A member has one key at a time: of two twins, the others accept the one that started later.
      const aheadMs = index >= n ? random.below(3) * 1000 : 0;
      const disk = isStored ? new StoredVoteDisk(index) : new VoteDisk();
      return new DriverProcess({ ...parts, index, member, opinion: opinions[index], aheadMs, disk });
    });
    this.#honest = this.#processes.filter(({ member }) => lies[member] === undefined);
    for (const member of liars) {
      if (lies[member] !== 'liar') continue;
      this.#liars.set(
        member,
        new FrameLiar({
          member,
          electorate: this.#electorate,
          random,
          observer: this.observer,
          epochOf: (of) => this.#processes[of]?.votes?.configuration.epoch ?? 0,
        }),
      );
    }
  }

  /** Runs until the last round ends. */
  runChaos(): void {
    const { lies, rounds, crashes } = this.#plan;
    for (const process of this.#processes) if (lies[process.member] !== 'silent') this.#start(process);
    let untilMs = 0;
    for (const { reach, untilMs: endMs } of rounds) {
      const fromMs = untilMs;
      untilMs = endMs;
      this.#at(fromMs, () => this.#connect(reach));
    }
    for (let epoch = 1; epoch <= this.#epochs; epoch++) {
      const atMs = Math.floor((untilMs * epoch) / (this.#epochs + 1));
      for (const process of this.#processes) this.#at(atMs + this.#random.below(maxEpochLagMs), () => process.enter(epoch));
    }
    for (const { member, atMs, downMs } of crashes) this.#at(atMs, () => this.#crash(member, downMs));
    for (const [member, liar] of this.#liars) this.#sendExtraLies(member, liar);
    const voters = this.#processes.filter(({ member }) => lies[member] !== 'silent');
    for (let vote = 0; vote <= this.#random.below(2); vote++) this.#open(voters[this.#random.below(voters.length)], vote);
    this.#castBallots();
    while (this.queue.step(untilMs * 1000));
  }

  /** Ends all faults of honest members. Returns false if some vote gets no certificate in time. */
  runCalm(limitMs: number): boolean {
    this.#isCalm = true;
    for (const process of this.#honest) {
      this.#start(process);
      process.enter(this.#epochs);
    }
    this.#connect(this.#plan.calmReach);
    const untilUs = this.queue.nowUs + limitMs * 1000;
    // Opens at least one vote of an honest member. All earlier votes must end too.
    this.#open(this.#honest[0], 9);
    this.#seek();
    for (let atUs = this.queue.nowUs + settleUs; atUs < untilUs; atUs += lookEveryUs) {
      while (this.queue.step(atUs));
      if (this.#isOver) return true;
    }
    return false;
  }

  /** The outcome of the first vote that was decided. */
  get outcome(): Outcome | undefined {
    return [...this.observer.votes.values()].map(({ checks }) => checks.outcome).find((outcome) => outcome !== undefined);
  }

  get evidence(): ReadonlySet<string> {
    return this.observer.evidence;
  }

  get highestView(): number {
    const views = [...this.observer.votes.values()].flatMap(({ statements }) => statements.map((statement) => statement?.view ?? 0));
    return Math.max(0, ...views);
  }

  send(process: DriverProcess, to: NodeId, frame: Uint8Array): void {
    const { member } = process;
    const receiver = this.#memberOf(to);
    const lie = this.#plan.lies[member];
    if (lie === undefined) this.observer.onSent(member, frame);
    if (process.hasLostStore) {
      const said = recordsIn(frame, this.#plan.n).find(({ type }) => type === 'statement' || type === 'ballot' || type === 'expiry');
      hold(said === undefined, 'forgotten-never-votes', () => `member ${member} has lost its disk, but sends a ${said?.type}`);
    }
    for (const liar of this.#liars.values()) liar.hear(member, receiver, frame);
    const attack = this.#liars.has(member) ? this.#liars.get(member)?.onWay(receiver, frame) : { to: receiver, frame };
    if (attack !== undefined) this.#carry(process, attack);
  }

  saved(process: DriverProcess): void {
    this.counts.writes++;
    this.trace.event('save', process.index);
    if (this.#plan.lies[process.member] !== undefined) return;
    this.counts.evidence += this.observer.onSaved(process.member, process.disk.records);
  }

  isReachable(process: DriverProcess, node: NodeId): boolean {
    const member = this.#memberOf(node);
    return this.#processes.some((other) => other.member === member && this.#hears(process, other) && this.#hears(other, process));
  }

  get #isOver(): boolean {
    return (
      this.observer.isOver(this.#honest.map(({ member }) => member)) &&
      [...this.#opened].every(([id, by]) => this.#isCertified(id, by)) &&
      !this.#processes.some((process) => this.#awaitsOutcome(process))
    );
  }

  /** A member that has lost its disk casts no ballot. But its clients wait for the votes that it shows as open. */
  #awaitsOutcome(process: DriverProcess): boolean {
    if (!process.hasLostStore) return false;
    const peers = this.#honest.filter(({ nodeId }) => this.isReachable(process, nodeId));
    const open = process.votes?.list(Infinity).filter(({ state }) => state === 'open') ?? [];
    return open.some(({ id }) => peers.some(({ votes }) => votes?.view(id)?.certificate !== undefined));
  }

  #isCertified(id: ProposalId, by: DriverProcess): boolean {
    const has = this.#honest.map(({ votes }) => votes?.view(id)?.certificate !== undefined);
    // After a change of epoch only the members that knew the vote learn its outcome, such as its proposer.
    if (this.#epochs > 0) return !this.#honest.includes(by) || by.votes?.view(id)?.certificate !== undefined;
    // A liar may open a vote without telling any other member.
    return has.every((it) => it) || !has.some((it) => it);
  }

  #hears(from: DriverProcess, to: DriverProcess): boolean {
    return (((this.#reach[from.index] ?? 0) >> to.index) & 1) === 1;
  }

  #carry(from: DriverProcess, attack: Attack): void {
    for (const process of this.#processes) {
      if (process.member !== attack.to) continue;
      this.counts.messages++;
      const isFair = this.#isCalm && this.#plan.lies[from.member] === undefined && this.#plan.lies[attack.to] === undefined;
      if (!this.#hears(from, process) || (!isFair && this.#random.below(100) < this.#plan.loss)) {
        this.counts.lost++;
        continue;
      }
      const copies = !isFair && this.#random.below(100) < this.#plan.doubled ? 2 : 1;
      for (let copy = 0; copy < copies; copy++) {
        const delayUs = isFair ? 500 + this.#random.below(4500) : 500 + this.#random.below(this.#plan.maxDelayMs * 1000);
        this.queue.after(delayUs, () => this.#arrive(from, process, attack));
      }
    }
  }

  #arrive(from: DriverProcess, to: DriverProcess, { frame, bad, twice }: Attack): void {
    this.trace.event(isAnnouncement(frame) ? 'key' : 'frame', to.index, from.index, frame.length);
    const epoch = epochOf(frame, this.#plan.n);
    const now = to.votes?.configuration.epoch;
    if (epoch !== undefined && now !== undefined && epoch !== now) to.receiveBad(from.nodeId, frame, `is of epoch ${epoch}, not ${now}`);
    else if (twice === true) to.receiveTwice(from.nodeId, frame);
    else if (bad === undefined) to.receive(from.nodeId, frame);
    else to.receiveBad(from.nodeId, frame, bad);
  }

  #start(process: DriverProcess): void {
    process.start();
    for (const other of this.#processes) {
      if (other.member === process.member) continue;
      if (this.#hears(process, other)) process.votes?.onLink(other.nodeId, true);
      if (this.#hears(other, process)) other.votes?.onLink(process.nodeId, true);
    }
  }

  #connect(reach: readonly number[]): void {
    const before = this.#reach;
    this.#reach = reach;
    for (const from of this.#processes) {
      const gained = (reach[from.index] ?? 0) & ~(before[from.index] ?? 0);
      for (const to of this.#processes) if (((gained >> to.index) & 1) === 1) from.votes?.onLink(to.nodeId, true);
    }
  }

  #crash(member: MemberIndex, downMs: number): void {
    const process = this.#processes[member];
    const lie = this.#plan.lies[member];
    if (process?.isRunning !== true || this.#isCalm || lie === 'silent') return;
    this.counts.crashes++;
    this.trace.event('crash', process.index);
    process.crash();
    if (this.counts.crashes <= 2) checkJournalFuture(process.disk.records, new SeededRandom(this.queue.nowUs));
    if (lie === 'amnesiac') this.#forget(process);
    else if (process.disk instanceof StoredVoteDisk) process.disk.survives(false);
    this.queue.after(downMs * 1000, () => this.#start(process));
  }

  /**
   * Gives the node an older disk without its knowledge, or an empty one with its knowledge. In the second case it must
   * not vote again.
   */
  #forget(process: DriverProcess): void {
    const isNoticed = process.disk instanceof StoredVoteDisk && !process.disk.survives(true);
    if (process.hasLostStore || isNoticed || this.#random.below(2) === 0) {
      process.hasLostStore = true;
      process.disk.lose();
    } else process.disk.goBack(this.#random);
  }

  #sendExtraLies(member: MemberIndex, liar: FrameLiar): void {
    this.queue.after((5 + this.#random.below(this.#isCalm ? 400 : 60)) * 1000, () => {
      const process = this.#processes[member];
      if (process !== undefined) for (const attack of liar.extraLies(!this.#isCalm)) this.#carry(process, attack);
      this.#sendExtraLies(member, liar);
    });
  }

  /** Opens a vote, and retries while it is rejected. */
  #open(process: DriverProcess | undefined, number: number): void {
    const { options, minSupport, timeoutMs, n } = this.#plan;
    const payload = new Uint8Array(this.#payloadBytes(number)).fill(number + 1);
    const request = {
      kind: 'decision',
      subject: `vote ${number}`,
      payload,
      options: optionNames.slice(0, options),
      minSupport: Math.max(minSupport, byzantineQuorum(n)),
      timeoutMs,
      validMs: 60_000,
    };
    const again = (): void => this.queue.after(50_000, () => this.#open(process, number));
    if (process?.votes === undefined) return again();
    process.votes.open(request, request.subject, (answer) => {
      if (!answer.ok) return again();
      this.#opened.set(answer.value.proposal, process);
      if (this.#honest.includes(process)) this.#repeat(process, request, answer.value.proposal);
    });
  }

  /** Keeps repeating a request. Its idempotency key names the same vote, also after a restart and in a later epoch. */
  #repeat(process: DriverProcess, request: VoteRequest, id: ProposalId): void {
    const ask = (asked: VoteRequest, expected: string): void =>
      process.votes?.open(asked, request.subject, (answer) => {
        const found = answer.ok ? answer.value.proposal : answer.failure.code;
        hold(found === expected, 'one-vote-per-key', () => `member ${process.member} answers a repeat with ${found}, and not ${expected}`);
      });
    this.queue.after(repeatEveryMs * 1000, () => {
      ask(request, id);
      ask({ ...request, payload: Uint8Array.of(0) }, 'idempotency_conflict');
      this.#repeat(process, request, id);
    });
  }

  /** Sizes of payloads: none, one that is sent with the proposal, and one that members must request. */
  #payloadBytes(number: number): number {
    return [0, 100, 5000][(this.#plan.firstLeader + number) % 3] ?? 0;
  }

  /** Members that were away while others decided learn of it when their clients ask. */
  #seek(): void {
    for (const { votes } of this.#honest) for (const id of this.#opened.keys()) votes?.seek(id);
    this.queue.after(seekEveryMs * 1000, () => this.#seek());
  }

  #castBallots(): void {
    this.queue.after(ballotsEveryMs * 1000, () => {
      for (const process of this.#processes)
        for (const { id, options } of process.votes?.list(process.votes.counters.open) ?? []) process.castBallots(id, options);
      this.#castBallots();
    });
  }

  #memberOf(node: NodeId): MemberIndex {
    return this.#electorate.trust.configuration.members.findIndex(({ nodeId }) => nodeId === node);
  }

  #at(atMs: number, run: () => void): void {
    this.queue.after(atMs * 1000 - this.queue.nowUs, run);
  }
}
