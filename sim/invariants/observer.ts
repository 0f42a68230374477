import { ByteReader } from '../../src/byzantine/encoding/bytes.ts';
import type { ClusterEvent } from '../../src/client/types.ts';
import { equalBytes } from '../../src/core/bytes.ts';
import { type AgentId, type LogIndex, type NodeId, nodeId, type TaskId, type Term } from '../../src/core/ids.ts';
import type { Clock } from '../../src/core/time.ts';
import type { Configuration } from '../../src/raft/messages.ts';
import { permitLabel, voteLabel } from '../../src/replica/liars/election-proofs.ts';
import type { ReplicaPorts } from '../../src/replica/replica-options.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { Requests } from '../../src/replica/requests/requests.ts';
import type { ClusterState } from '../../src/state/state.ts';
import type { RaftStore, StoredState } from '../../src/storage/store.ts';
import type { Question, Reply } from '../../src/wire/questions.ts';
import { AgreedLog, fingerprint } from './agreed-log.ts';
import { allInvariants } from './all.ts';
import { splitBatch } from './command-batches.ts';
import { Coverage } from './coverage.ts';
import { Disk } from './disk.ts';
import { type Invariant, type KeyRead, type NodeView, type ReplicaView, type WatchMark, voteEnd } from './invariant.ts';
import type { PartFacts } from './parts/checked-parts.ts';
import { FramesAreReadAsSent } from './parts/frames.ts';
import { Transitions } from './transitions.ts';

/** A node with the facts that were last recorded of it. */
class Watched implements NodeView {
  readonly id: NodeId;
  readonly disk = new Disk();
  current: ReplicaView | undefined;
  /** True while its log or state is tampered with: the invariants don't apply to it then. */
  isRewritten = false;
  configurations: Configuration[] = [];
  commitIndex: LogIndex = 0;
  ledTerm = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  get replica(): ReplicaView {
    if (this.current === undefined) throw new Error(`${this.id} is down`);
    return this.current;
  }
}

const maxIdBytes = 1000;

/** The hooks that a replica calls. */
export type Checks = Required<
  Pick<ReplicaPorts, 'onApplied' | 'onConfiguration' | 'onCommand' | 'onGuarded' | 'onStep' | 'onInstalled' | 'onSnapshotTaken' | 'onKept'>
>;

/**
 * Passes all events of a world to the invariants that ask for them. Keeps the facts that they share: the contents of
 * the disks, and the agreed log.
 */
export class Observer {
  readonly transitions = new Transitions();
  /** Names of the invariants that it calls. */
  invariants: readonly string[];
  readonly coverage = new Coverage();
  /** Terms that had a leader. */
  elections = 0;
  /** Nodes that lost their disk, or found it damaged, and rejoined the cluster. */
  repairedDisks = 0;
  /** The newest configuration entry that any node has written. */
  changeIndex = 0;
  readonly #nodes: ReadonlyMap<NodeId, Watched>;
  readonly #agreed: AgreedLog;
  readonly #rewritten = new Set<NodeId>();
  /** Nodes that have ever sent lies. */
  readonly attackers = new Set<NodeId>();
  /** Nodes that have forged a leader's permit. With a single voter, that looks like the proof of an election. */
  readonly forgers = new Set<NodeId>();
  /** The true permits. A node whose epoch has only the signer as a voter checks one as a vote too. */
  readonly #permits = new Set<string>();
  /** Undefined if the parts of the nodes are not checked. */
  partFacts: PartFacts | undefined;
  #tell: ReturnType<typeof listenersByHook>;

  constructor(nodes: readonly NodeId[], founding: Configuration, more: readonly Invariant[], hasUserClients = false, heartbeatMs?: number) {
    this.#nodes = new Map(nodes.map((id) => [id, new Watched(id)]));
    this.#agreed = new AgreedLog(founding);
    const disks = new Map([...this.#nodes].map(([id, { disk }]) => [id, disk]));
    const all = [
      ...allInvariants({ agreed: this.#agreed, disks, rewritten: this.#rewritten, attackers: this.attackers, hasUserClients, heartbeatMs }),
      ...more,
    ];
    this.invariants = namesOf(all);
    this.#tell = listenersByHook(all);
  }

  get agreed(): AgreedLog {
    return this.#agreed;
  }

  /** Drops all other invariants. Call it before the first node starts. */
  keepOnly(kept: readonly Invariant[]): void {
    this.invariants = namesOf(kept);
    this.partFacts = undefined;
    this.#tell = listenersByHook(kept);
  }

  /** Checks single parts of each node too. Call it before the first node starts. */
  checkParts(reads: PartFacts['reads'], nowUs: () => number): void {
    this.partFacts = { reads, nowUs, attackers: this.attackers, frames: new FramesAreReadAsSent() };
  }

  /** Adds an invariant that needs only the events from now on. */
  add(invariant: Invariant): void {
    for (const [hook, listeners] of Object.entries(this.#tell)) if (hook in invariant) listeners.push(invariant);
  }

  // Nodes.

  /** Exempts a node from the invariants because its log or state was tampered with. */
  rewritten(id: NodeId): void {
    this.#rewritten.add(id);
    this.#at(id).isRewritten = true;
  }

  /** Ends the exemption: the node has a correct log and state again. */
  repaired(id: NodeId): void {
    this.#at(id).isRewritten = false;
  }

  drifted(percent: number): void {
    for (const each of this.#tell.onDrift) each.onDrift?.(percent);
  }

  /** A process is about to start. */
  starting(id: NodeId, found: StoredState): void {
    const node = this.#at(id);
    for (const each of this.#tell.onStart) each.onStart?.(id, node.disk, found);
    node.disk.opened(found);
  }

  started(id: NodeId, replica: ReplicaView): void {
    const node = this.#at(id);
    node.current = replica;
    node.configurations = [replica.raft.configuration];
    node.commitIndex = 0;
  }

  assembled(replica: Replica, clock: Clock): void {
    for (const each of this.#tell.onProcess) each.onProcess?.(replica, clock);
  }

  checks(id: NodeId): Checks {
    const node = this.#at(id);
    const { onApplied, onConfiguration, onCommand, onGuarded, onMessage, onStep, onSnapshotInstalled, onSnapshotTaken, onKept } =
      this.#tell;
    return {
      onApplied: (entry) => {
        if (node.isRewritten) return;
        const isFirst = this.#agreed.add(entry, this.#at(id).current?.raft.term ?? entry.term);
        for (const each of onApplied) each.onApplied?.(node, entry, isFirst);
      },
      onConfiguration: (index, configuration) => {
        const isFirst = this.#agreed.change(index, configuration);
        node.configurations.push(configuration);
        for (const each of onConfiguration) each.onConfiguration?.(node, index, configuration, isFirst);
      },
      onCommand: (index, command, result, effects) => {
        if (node.isRewritten) return;
        const applied = { index, command, result, effects, isFirst: index > this.#agreed.lastIndex };
        if (applied.isFirst) this.coverage.applied(applied);
        for (const one of splitBatch(applied)) for (const each of onCommand) each.onCommand?.(node, one);
      },
      // An earlier build tells no effects.
      // oxlint-disable-next-line typescript/no-useless-default-assignment
      onGuarded: (entry, result, effects = []) => {
        for (const each of onGuarded) each.onGuarded?.(node, entry, result);
        if (node.isRewritten || !effects.some(({ kind }) => kind === 'task' || kind === 'step')) return;
        const { index } = entry;
        const applied = { index, command: voteEnd, result, effects, isFirst: index > this.#agreed.lastIndex };
        for (const each of onCommand) each.onCommand?.(node, applied);
      },
      onStep: (from, message, roleBefore) => {
        this.transitions.add(roleBefore, message, node.replica.raft.role);
        for (const each of onMessage) each.onMessage?.(node, from, message);
        if (message.type !== 'RequestVoteResponse' && message.type !== 'AppendEntriesResponse') return;
        for (const each of onStep) each.onStep?.(node, from, message);
      },
      onKept: (records) => {
        if (!node.isRewritten) for (const each of onKept) each.onKept?.(node, records);
      },
      onSnapshotTaken: (meta) => {
        if (!node.isRewritten) for (const each of onSnapshotTaken) each.onSnapshotTaken?.(node, meta);
      },
      onInstalled: (meta, state) => {
        for (const each of onSnapshotInstalled) each.onSnapshotInstalled?.(node, meta, state);
      },
    };
  }

  /** Wraps a store, so that `disk` records its writes. */
  watch(id: NodeId, store: RaftStore): RaftStore {
    const node = this.#at(id);
    const { disk } = node;
    const { onSaving, onSnapshotWritten } = this.#tell;
    return {
      save: (batch, done) => {
        if (!node.isRewritten) for (const each of onSaving) each.onSaving?.(node, batch);
        for (const { kind, index } of batch.entries ?? [])
          if (kind === 'configuration' && index > this.changeIndex) this.changeIndex = index;
        disk.inFlight = batch;
        store.save(batch, (error) => {
          if (error === undefined) {
            if (disk.hardState.rejoining !== 0 && batch.hardState?.rejoining === 0) this.repairedDisks++;
            disk.saved(batch);
            disk.inFlight = undefined;
          }
          done(error);
        });
      },
      saveSnapshot: (meta, chunks, done) => {
        if (node.isRewritten) return store.saveSnapshot(meta, chunks, done);
        let print = 0;
        const printed = function* (): Generator<Uint8Array> {
          for (const chunk of chunks) {
            print = fingerprint(chunk, print);
            yield chunk;
          }
        };
        store.saveSnapshot(meta, printed(), (error) => {
          if (error === undefined) {
            disk.snapshotIndex = Math.max(disk.snapshotIndex, meta.index);
            for (const each of onSnapshotWritten) each.onSnapshotWritten?.(node, meta, print);
          }
          done(error);
        });
      },
      compact: (index, term, done) => {
        store.compact(index, term, (error) => {
          if (error === undefined) disk.compacted(index, term);
          done(error);
        });
      },
      readEntries: (range, done) => store.readEntries(range, done),
      readChunk: (index, chunk, done) => store.readChunk(index, chunk, done),
      get logBytes() {
        return store.logBytes;
      },
      close: () => store.close(),
    };
  }

  /** Called after an event in which this node was active. Returns true if it has just become a leader. */
  afterTurn(id: NodeId): boolean {
    const node = this.#at(id);
    const { raft } = node.replica;
    const isElected = raft.role === 'leader' && node.ledTerm !== raft.term;
    if (isElected) {
      node.ledTerm = raft.term;
      this.elections++;
      for (const each of this.#tell.onElected) each.onElected?.(node);
    }
    const { commitIndex } = raft;
    if (commitIndex !== node.commitIndex) {
      node.commitIndex = commitIndex;
      for (const each of this.#tell.onCommitted) each.onCommitted?.(node, commitIndex);
    }
    for (const each of this.#tell.afterTurn) each.afterTurn?.(node);
    if (node.configurations.length > 1 || node.configurations[0] !== raft.configuration) node.configurations = [raft.configuration];
    return isElected;
  }

  /** The node signs a message of any kind. */
  signed(id: NodeId, message: Uint8Array): void {
    const vote = voteIn(message);
    const permit = voteIn(message, permitLabel);
    if (permit !== undefined) this.#permits.add(`${permit.term} ${permit.leader} ${id}`);
    if (vote !== undefined) for (const each of this.#tell.onVoteSigned) each.onVoteSigned?.(this.#at(id), vote.term, vote.leader);
  }

  /** The node has checked the signature of a message of any kind. */
  verified(id: NodeId, message: Uint8Array, isValid: boolean): void {
    const vote = voteIn(message);
    if (vote === undefined || this.forgers.has(vote.leader) || this.#permits.has(`${vote.term} ${vote.leader} ${vote.voter}`)) return;
    for (const each of this.#tell.onVoteChecked) each.onVoteChecked?.(id, vote.leader, isValid);
  }

  linkLost(id: NodeId, peer: NodeId, quietMs: number, isTorn: boolean): void {
    const node = this.#at(id);
    for (const each of this.#tell.onLinkLost) each.onLinkLost?.(node, peer, quietMs, isTorn);
  }

  gossiped(id: NodeId, from: NodeId, refused: number): void {
    for (const each of this.#tell.onGossip) each.onGossip?.(id, from, refused);
  }

  preferred(leader: NodeId, to: NodeId): void {
    for (const each of this.#tell.onPreferred) each.onPreferred?.(leader, to);
  }

  warned(id: NodeId, message: string): void {
    for (const each of this.#tell.onWarning) each.onWarning?.(id, message);
  }

  /** @param up the nodes that are running. */
  healed(id: NodeId, index: LogIndex, up: readonly NodeId[]): void {
    const node = this.#at(id);
    const { voters } = node.replica.raft.configuration;
    const nodes = up.filter((each) => voters.includes(each)).map((each) => this.#at(each));
    for (const each of this.#tell.onHealed) each.onHealed?.(node, index, nodes);
  }

  // Clients.

  acknowledged(index: LogIndex): void {
    for (const each of this.#tell.onAcknowledged) each.onAcknowledged?.(index);
  }

  read(read: KeyRead): void {
    for (const each of this.#tell.onRead) each.onRead?.(read);
  }

  clientLeft(node: NodeId, ranAllTheTime: boolean): void {
    for (const each of this.#tell.onClientLeft) each.onClientLeft?.(node, ranAllTheTime);
  }

  unknown(request: string): void {
    for (const each of this.#tell.onUnknown) each.onUnknown?.(request);
  }

  submitted(task: TaskId): void {
    for (const each of this.#tell.onSubmitted) each.onSubmitted?.(task);
  }

  asking(agent: AgentId, isAsking: boolean): void {
    for (const each of this.#tell.onAsking) each.onAsking?.(agent, isAsking);
  }

  cutOff(agent: AgentId, mustSearch = false): void {
    for (const each of this.#tell.onCutOff) each.onCutOff?.(agent, mustSearch);
  }

  stopped(agent: AgentId, generation: number): void {
    this.cutOff(agent);
    for (const each of this.#tell.onStopped) each.onStopped?.(agent, generation);
  }

  claimed(agent: AgentId, task: TaskId, fence: number): void {
    for (const each of this.#tell.onClaimed) each.onClaimed?.(agent, task, fence);
  }

  /** Reports the renewals of leases and seats that a node is asked for, by any kind of client. */
  watchRenewals(requests: Pick<Requests, 'ask'>): void {
    const ask = requests.ask.bind(requests);
    requests.ask = (question, timeoutMs, done, by) => {
      const asked: Question = question;
      const waiting = asked.kind === 'taskBeat' ? this.#tell.onRenewing.map((each) => each.onRenewing?.(asked.fence)) : [];
      const seated = asked.kind === 'beat' ? this.#tell.onBeating.map((each) => each.onBeating?.(asked.agent)) : [];
      const answered: typeof done = (answer) => {
        const reply: Reply | undefined = answer.ok ? answer.value : undefined;
        if (reply?.kind === 'taskBeat' && !reply.cancelRequested) for (const renewed of waiting) renewed?.(reply.leaseMs);
        if (asked.kind === 'beat' && reply?.kind === 'beat' && reply.seat?.holder === asked.agent)
          for (const confirmed of seated) confirmed?.(reply.seat.fence, reply.ttlMs);
        done(answer);
      };
      ask(question, timeoutMs, answered, by);
    };
  }

  watched(event: ClusterEvent): void {
    for (const each of this.#tell.onWatched) each.onWatched?.(event);
  }

  marked(mark: WatchMark): void {
    for (const each of this.#tell.onMark) each.onMark?.(mark);
  }

  completed(task: TaskId, result: string): void {
    for (const each of this.#tell.onCompleted) each.onCompleted?.(task, result);
  }

  /** Passes on the state of a node that has applied all committed entries. */
  whole(state: ClusterState): void {
    for (const each of this.#tell.onWhole) each.onWhole?.(state);
  }

  end(): void {
    for (const each of this.#tell.atEnd) each.atEnd?.();
  }

  #at(id: NodeId): Watched {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new RangeError(`there is no node ${id}`);
    return node;
  }
}

/** The vote in an election, or the permit for one, that a signed message stands for, if it does. */
function voteIn(
  message: Uint8Array,
  label = voteLabel,
): { readonly term: Term; readonly leader: NodeId; readonly voter: string } | undefined {
  const reader = new ByteReader(message);
  if (!equalBytes(reader.fixed(label.length), label)) return undefined;
  reader.text(0, maxIdBytes);
  return { term: reader.u64(), leader: nodeId(reader.text(0, maxIdBytes)), voter: reader.text(0, maxIdBytes) };
}

const namesOf = (all: readonly Invariant[]): readonly string[] => all.map(({ name }) => name).filter((name) => name !== '');

/** Lists for each hook the invariants that have it. */
function listenersByHook(all: readonly Invariant[]) {
  const of = (hook: keyof Invariant): Invariant[] => all.filter((each) => each[hook] !== undefined);
  return {
    onStart: of('onStart'),
    onProcess: of('onProcess'),
    onSaving: of('onSaving'),
    onElected: of('onElected'),
    onVoteSigned: of('onVoteSigned'),
    onVoteChecked: of('onVoteChecked'),
    onMessage: of('onMessage'),
    onStep: of('onStep'),
    onCommitted: of('onCommitted'),
    onCommand: of('onCommand'),
    onGuarded: of('onGuarded'),
    onApplied: of('onApplied'),
    onConfiguration: of('onConfiguration'),
    onKept: of('onKept'),
    onSnapshotTaken: of('onSnapshotTaken'),
    onSnapshotWritten: of('onSnapshotWritten'),
    onSnapshotInstalled: of('onSnapshotInstalled'),
    onLinkLost: of('onLinkLost'),
    onGossip: of('onGossip'),
    onHealed: of('onHealed'),
    onPreferred: of('onPreferred'),
    onDrift: of('onDrift'),
    onWarning: of('onWarning'),
    afterTurn: of('afterTurn'),
    onAcknowledged: of('onAcknowledged'),
    onRead: of('onRead'),
    onClientLeft: of('onClientLeft'),
    onUnknown: of('onUnknown'),
    onSubmitted: of('onSubmitted'),
    onAsking: of('onAsking'),
    onCutOff: of('onCutOff'),
    onStopped: of('onStopped'),
    onClaimed: of('onClaimed'),
    onRenewing: of('onRenewing'),
    onBeating: of('onBeating'),
    onWatched: of('onWatched'),
    onMark: of('onMark'),
    onCompleted: of('onCompleted'),
    onWhole: of('onWhole'),
    atEnd: of('atEnd'),
  };
}
