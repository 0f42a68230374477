import { Authenticator } from '../../../src/byzantine/channel/authenticator.ts';
import { isAnnouncement } from '../../../src/byzantine/channel/key-announcement.ts';
import { encodeRecord, type FrameRecord, packRecords, unpackRecords } from '../../../src/byzantine/channel/records.ts';
import type { EpochConfiguration, MemberIndex } from '../../../src/byzantine/epoch.ts';
import { defined } from '../../../src/core/assert.ts';
import type { Failure } from '../../../src/core/errors.ts';
import type { NodeId } from '../../../src/core/ids.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { createAgreementKey, nodeHashes, verifySignature } from '../../../src/crypto/node.ts';
import { Budgets } from '../../../src/intake/budgets.ts';
import type { VoteChange, VoteRecord } from '../../../src/storage/store.ts';
import { VoteEpochs } from '../../../src/voting/vote-epochs.ts';
import { type BallotEvent, eventsOf, type VoteRequest, type VoteView } from '../../../src/voting/vote-views.ts';
import type { Voting } from '../../../src/voting/voting.ts';
import { newcomers } from './changes.ts';
import { Electorate } from './electorate.ts';

const tickMs = 20;
/** More jobs than any test has between two ticks. */
const maxJobs = 200_000;

/** The disk of one node: saved data stays, writes in flight at a crash are lost. */
export class Disk {
  readonly #records = new Map<string, VoteRecord>();
  /** Delays writes until it is set to false again. */
  isSlow = false;
  fails: Error | undefined;
  readonly #waiting: (() => void)[] = [];

  records(): readonly VoteRecord[] {
    return [...this.#records.values()];
  }

  save(changes: readonly VoteChange[], later: (job: () => void) => void, done: (error: Error | undefined) => void): void {
    const write = (): void => {
      if (this.fails !== undefined) return done(this.fails);
      for (const { key, value } of changes) {
        const name = key.join();
        if (value === undefined) this.#records.delete(name);
        else this.#records.set(name, { key, value });
      }
      return done(undefined);
    };
    if (this.isSlow) this.#waiting.push(write);
    else later(write);
  }

  release(): void {
    this.isSlow = false;
    for (const write of this.#waiting.splice(0)) write();
  }

  lose(): void {
    this.#records.clear();
  }

  restore(copy: readonly VoteRecord[]): void {
    this.lose();
    for (const record of copy) this.#records.set(record.key.join(), record);
  }
}

class TestNode {
  readonly id: NodeId;
  readonly disk = new Disk();
  epochs: VoteEpochs | undefined;
  /** The newest epoch that it knows. */
  configuration: EpochConfiguration;
  /** The liar that acts in the member's place, with its key. */
  liar: Liar | undefined;

  constructor(id: NodeId, configuration: EpochConfiguration) {
    this.id = id;
    this.configuration = configuration;
  }

  get votes(): Voting | undefined {
    return this.epochs?.current;
  }
}

/** A member controlled by the test: its messages are authentic and validly signed, but false. */
export class Liar {
  /** The records that the others have sent it. */
  readonly heard: FrameRecord[] = [];
  readonly #network: VoteNetwork;
  readonly #member: MemberIndex;
  readonly #authenticator: Authenticator;

  constructor(network: VoteNetwork, member: MemberIndex) {
    const { configuration } = network.node(member);
    this.#network = network;
    this.#member = member;
    this.#authenticator = new Authenticator({
      hashes: nodeHashes,
      verify: verifySignature,
      configuration,
      self: member,
      sign: network.electorate.keyOf(member).sign,
      boot: 2 ** 31,
      ownKey: {
        key: createAgreementKey(),
        generation: 2 ** 31,
      },
    });
  }

  onFrame(from: MemberIndex, bytes: Uint8Array): void {
    if (isAnnouncement(bytes)) return void this.#authenticator.learn(bytes, 0);
    const opened = this.#authenticator.open(bytes, from, 0);
    if (opened.ok) this.heard.push(...(unpackRecords(opened.payload) ?? []));
  }

  /** Announces its key. */
  announce(): void {
    for (const to of this.#others()) this.#network.send(this.#member, to, this.#authenticator.announcement());
  }

  say(to: MemberIndex, ...records: readonly FrameRecord[]): void {
    for (const payload of packRecords(records.map(encodeRecord))) {
      const frame = this.#authenticator.seal(to, payload);
      if (frame !== undefined) this.#network.send(this.#member, to, frame);
    }
  }

  sayToAll(...records: readonly FrameRecord[]): void {
    for (const to of this.#others()) this.say(to, ...records);
  }

  #others(): readonly MemberIndex[] {
    return this.#network.nodes.flatMap((_, member) => (member === this.#member ? [] : [member]));
  }
}

export interface VoteNetworkOptions {
  readonly autoApprove?: readonly string[];
  /** Approval policies of members that differ from the others. */
  readonly policies?: Readonly<Record<MemberIndex, readonly string[]>>;
  /** Epochs of members that differ from the others. */
  readonly configurationOf?: (member: MemberIndex, configuration: EpochConfiguration) => EpochConfiguration;
}

/** The default request for a vote. */
export const ordinaryRequest: VoteRequest = {
  kind: 'decision',
  subject: 'web@1',
  payload: new Uint8Array(0),
  options: ['approve', 'reject'],
  minSupport: undefined,
  timeoutMs: 5000,
  validMs: 60_000,
};

/** The result of a request to a node. */
export type Asked<T> = { value?: T; failure?: Failure };

/**
 * Members that vote over a virtual network, with disks and a clock that the test advances. Keys, encoding and engines
 * are real.
 */
export class VoteNetwork {
  readonly electorate: Electorate;
  readonly nodes: readonly TestNode[];
  readonly #options: VoteNetworkOptions;
  /** By epoch. */
  readonly #configurations: EpochConfiguration[];
  readonly #jobs: (() => void)[] = [];
  /** Jobs with a delay of milliseconds, which run once nothing else is left to do. */
  readonly #deferred: (() => void)[] = [];
  readonly #cut = new Set<MemberIndex>();
  beganUnixMs = 1_790_000_000_000;
  #nowMs = 1_000_000;
  /** Intercepts each frame. Returns the frame to deliver, or undefined to drop it. */
  onWay: (frame: Uint8Array, from: MemberIndex, to: MemberIndex) => Uint8Array | undefined = (frame) => frame;
  /** Number of delivered frames by sender, without announcements of keys. */
  readonly framesFrom: number[];
  /** Nodes that are not learners, or have not caught up. */
  readonly strangers = new Set<NodeId>();
  /** The members that have lost their disks in this epoch. */
  lost: readonly NodeId[] = [];
  /** Learners that can't be reached. */
  readonly gone = new Set<NodeId>();
  readonly fatal: Error[] = [];
  /** Number of hashes that the nodes have computed. */
  hashed = 0;
  readonly events: (BallotEvent & { readonly member: MemberIndex })[] = [];

  constructor(n: number, options: VoteNetworkOptions = {}) {
    this.electorate = new Electorate(n);
    this.#options = options;
    this.framesFrom = Array.from({ length: n }, () => 0);
    const { configuration } = this.electorate;
    this.nodes = configuration.members.map(
      ({ nodeId }, member) => new TestNode(nodeId, options.configurationOf?.(member, configuration) ?? configuration),
    );
    this.#configurations = [configuration];
    for (let member = 0; member < n; member++) this.start(member);
    this.settle();
  }

  get unixMs(): number {
    return this.beganUnixMs + this.#nowMs;
  }

  votes(member: MemberIndex): Voting {
    const votes = this.node(member).votes;
    if (votes === undefined) throw new Error(`member ${member} is down`);
    return votes;
  }

  node(member: MemberIndex): TestNode {
    const node = this.nodes[member];
    if (node === undefined) throw new Error(`there is no member ${member}`);
    return node;
  }

  start(
    member: MemberIndex,
    { hasLostStore = false, autoApprove = this.#options.policies?.[member] ?? this.#options.autoApprove ?? [] } = {},
  ): void {
    const node = this.node(member);
    // Jobs of an earlier life do nothing.
    const later = (job: () => void): void => void this.#jobs.push(() => (node.epochs === epochs ? job() : undefined));
    const epochs = new VoteEpochs(
      {
        self: node.id,
        autoApprove,
        mayBecomeVoter: (other) => !this.strangers.has(other),
        learners: () => newcomers,
        lostIn: () => this.lost,
        current: () => ({ configuration: node.configuration, from: node.configuration.epoch }),
        configurationOf: (epoch) => (epoch === node.configuration.epoch ? node.configuration : this.#configurations[epoch]),
        isRejoining: () => hasLostStore,
        readmittedBy: () => 0,
        appliedIndex: () => 0,
        isBelowFloor: () => false,
        votes: {
          send: (to, frame) => this.send(member, this.#memberOf(to), frame),
          budgets: new Budgets({ monotonicMs: () => this.#nowMs }),
          store: { saveVotes: (changes, done) => node.disk.save(changes, later, done) },
          clock: { monotonicMs: () => this.#nowMs, unixMs: () => this.unixMs },
          logger: silentLogger,
          hashes: { ...nodeHashes, sha256: (bytes) => this.#hash(bytes) },
          verify: verifySignature,
          sign: this.electorate.keyOf(member).sign,
          createKey: createAgreementKey,
          isReachable: (other) =>
            this.#isUp(member) && (this.#memberOf(other) < 0 ? !this.gone.has(other) : this.#isUp(this.#memberOf(other))),
          onNews: (news) => this.events.push(...eventsOf(news).map((event) => ({ member, ...event }))),
          defer: (job, ms) => (ms < 1 ? later(job) : void this.#deferred.push(() => later(job))),
          onFatal: (error) => this.fatal.push(error),
        },
      },
      node.disk.records(),
    );
    node.epochs = epochs;
    for (const [other, { votes: theirs, id }] of this.nodes.entries()) {
      if (other === member) continue;
      theirs?.onLink(node.id, true);
      node.votes?.onLink(id, true);
    }
  }

  /** Ends a node like `kill -9`. */
  kill(member: MemberIndex): void {
    const node = this.node(member);
    node.epochs?.stop();
    node.epochs = undefined;
    if (node.disk.isSlow) node.disk.isSlow = false;
  }

  /** Lets these members enter the next epoch, which has all members except the leaving ones. */
  enter(leaving: readonly MemberIndex[], those: readonly MemberIndex[] = this.nodes.map((_, member) => member)): void {
    const configuration = this.#next(leaving);
    for (const member of those) {
      this.node(member).configuration = configuration;
      this.node(member).epochs?.follow();
    }
    this.settle();
  }

  #hash(bytes: Uint8Array): Uint8Array {
    this.hashed++;
    return nodeHashes.sha256(bytes);
  }

  #next(leaving: readonly MemberIndex[]): EpochConfiguration {
    const { members, epoch, ...rest } = defined(this.#configurations.at(-1), 'there is a founding one');
    const next = { ...rest, epoch: epoch + 1, members: members.filter(({ nodeId }) => !leaving.includes(this.#memberOf(nodeId))) };
    this.#configurations.push(next);
    return next;
  }

  /** Replaces a member by a liar. */
  corrupt(member: MemberIndex): Liar {
    this.kill(member);
    const liar = new Liar(this, member);
    this.node(member).liar = liar;
    liar.announce();
    this.settle();
    return liar;
  }

  cutOff(...members: readonly MemberIndex[]): void {
    for (const member of members) this.#cut.add(member);
  }

  heal(): void {
    const healed = [...this.#cut];
    this.#cut.clear();
    for (const member of healed) {
      for (const [other, { votes, id }] of this.nodes.entries()) {
        if (other === member) continue;
        votes?.onLink(this.node(member).id, true);
        this.node(member).votes?.onLink(id, true);
      }
    }
  }

  /** Does all work that is due now. */
  settle(): void {
    for (let done = 0; this.#jobs.length > 0 || this.#deferred.length > 0; done++) {
      if (done > maxJobs) throw new Error('the network does not come to rest');
      (this.#jobs.shift() ?? this.#deferred.shift())?.();
    }
  }

  /** Advances the time, one tick after the other. */
  pass(ms: number): void {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      this.#nowMs = Math.min(endMs, this.#nowMs + tickMs);
      for (const { votes } of this.nodes) votes?.tick();
      this.settle();
    }
  }

  /** Advances the time in one step, so that no member resends meanwhile. */
  skip(ms: number): void {
    this.#nowMs += ms;
  }

  open(member: MemberIndex, request: Partial<VoteRequest> = {}, key?: string): Asked<string> {
    const asked: Asked<string> = {};
    this.votes(member).open({ ...ordinaryRequest, ...request }, key, (answer) =>
      Object.assign(asked, answer.ok ? { value: answer.value.id } : { failure: answer.failure }),
    );
    return asked;
  }

  /** Opens a vote that all members learn of. Returns its id. */
  begin(member: MemberIndex, request: Partial<VoteRequest> = {}): string {
    const { value, failure } = this.#settled(this.open(member, request));
    if (value === undefined) throw new Error(`the vote was refused: ${failure?.code}`);
    return value;
  }

  cast(member: MemberIndex, id: string, option: string): Asked<true> {
    const asked: Asked<true> = {};
    this.votes(member).cast(id, option, (answer) => Object.assign(asked, answer.ok ? { value: true } : { failure: answer.failure }));
    return asked;
  }

  /** Lets all of these members cast the same ballot. */
  castAll(members: readonly MemberIndex[], id: string, option: string): void {
    for (const member of members) this.cast(member, id, option);
    this.settle();
  }

  view(member: MemberIndex, id: string): VoteView | undefined {
    return this.votes(member).view(id);
  }

  /** The decided outcome that each running member knows. */
  outcomes(id: string): readonly (string | undefined)[] {
    return this.nodes.flatMap(({ votes }) => (votes === undefined ? [] : [votes.view(id)?.outcome]));
  }

  #settled<T>(asked: T): T {
    this.settle();
    return asked;
  }

  send(from: MemberIndex, to: MemberIndex, frame: Uint8Array): void {
    const sent = frame.slice();
    this.#jobs.push(() => {
      if (!this.#isUp(from) || !this.#isUp(to)) return;
      const arrives = isAnnouncement(sent) ? sent : this.onWay(sent, from, to);
      if (arrives === undefined) return;
      if (!isAnnouncement(arrives)) this.framesFrom[from] = (this.framesFrom[from] ?? 0) + 1;
      const { votes, liar } = this.node(to);
      liar?.onFrame(from, arrives);
      votes?.onFrame(this.node(from).id, arrives);
    });
  }

  #isUp(member: MemberIndex): boolean {
    const { votes, liar } = this.node(member);
    return (votes ?? liar) !== undefined && !this.#cut.has(member);
  }

  #memberOf(id: NodeId): MemberIndex {
    return this.nodes.findIndex((node) => node.id === id);
  }
}
