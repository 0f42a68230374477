import type { LogIndex, NodeId, Term } from '../../src/core/ids.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { defaultTimeouts, type Plan, type Timeouts } from '../plan/plan.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, KeyRead, NodeView, WatchMark } from './invariant.ts';
import { isQuorum } from './quorums.ts';

/**
 * A linearizable read is never older than the newest write that was acknowledged when the read began (Herlihy & Wing
 * 1990; Raft §8; thesis §6.4). Checked at once, so that the run ends at the stale read.
 */
export class NoStaleRead implements Invariant {
  readonly name = 'no-stale-read';

  onRead({ consistency, key, index, after }: KeyRead): void {
    if (consistency !== 'linearizable') return;
    hold(index >= after, this.name, () => `${key} was read as of index ${index} after ${after} had been acknowledged`);
  }
}

/**
 * With leases, a node that has heard a leader's heartbeat votes for no successor for an election timeout, also if it
 * restarts. A hand-over is the exception (thesis §6.4.1). A heartbeat is left because the node counts whole ticks, and
 * half of the rest for clocks that drift.
 */
export class PromisesHold implements Invariant {
  readonly name = 'promises-hold';
  readonly #nowUs: () => number;
  readonly #boundMs: number;
  readonly #heard = new Map<NodeId, { readonly term: Term; readonly atUs: number }>();

  constructor(nowUs: () => number, { heartbeatMs, electionTimeoutMs }: Timeouts) {
    this.#nowUs = nowUs;
    this.#boundMs = (electionTimeoutMs - heartbeatMs) / 2;
  }

  onMessage({ id, replica: { raft } }: NodeView, from: NodeId, message: RaftMessage): void {
    if (message.term !== raft.term) return;
    if (message.type === 'Heartbeat' && raft.leader === from) this.#heard.set(id, { term: raft.term, atUs: this.#nowUs() });
    if (message.type !== 'RequestVote' || message.preVote) return;
    const heard = this.#heard.get(id);
    if (heard === undefined || heard.term >= raft.term || raft.status().votedFor !== from) return;
    this.#heard.delete(id);
    if (message.transfer) return;
    const afterMs = (this.#nowUs() - heard.atUs) / 1000;
    hold(afterMs >= this.#boundMs, this.name, () => `${id} votes for ${from} ${afterMs} ms after a heartbeat of term ${heard.term}`);
  }
}

/**
 * A linearizable read is answered only once a quorum of voters has answered a heartbeat that it got after the read
 * began, or at most a lease before (thesis §6.4). A stale read needs a rare history, but a missing confirmation shows
 * at once.
 */
export class ReadsAreConfirmed implements Invariant {
  readonly name = 'reads-are-confirmed';
  readonly #nowUs: () => number;
  readonly #isAttacker: (node: NodeId) => boolean;
  /** When each node last got a heartbeat, and the same as of its last answer that reached a leader. */
  readonly #heardUs = new Map<NodeId, number>();
  readonly #answeredUs = new Map<NodeId, number>();
  /** By leader: reads that began up to this time are confirmed. */
  readonly #confirmedUs = new Map<NodeId, number>();
  /** The longest promise of an honest voter, by a clock that is a fifth slow. */
  #leaseUs = 0;
  /** By leader: its term, and when a successor got its order to campaign. Voters are free from then on. */
  readonly #leaderships = new Map<NodeId, { readonly term: Term; handedUs?: number }>();

  constructor(nowUs: () => number, isAttacker: (node: NodeId) => boolean) {
    this.#nowUs = nowUs;
    this.#isAttacker = isAttacker;
  }

  onMessage(node: NodeView, from: NodeId, message: RaftMessage): void {
    if (message.type === 'Heartbeat') this.#heardUs.set(node.id, this.#nowUs());
    if (message.type === 'TimeoutNow' && !this.#isAttacker(from)) {
      const leadership = this.#leaderships.get(from);
      if (leadership?.term === message.term) leadership.handedUs ??= this.#nowUs();
    }
    if (message.type !== 'HeartbeatResponse') return;
    if (!this.#isAttacker(from)) this.#leaseUs = Math.max(this.#leaseUs, (1000 * message.leaseMs) / 0.8);
    this.#answeredUs.set(from, this.#heardUs.get(from) ?? 0);
    this.#confirm(node);
  }

  onElected(node: NodeView): void {
    this.#leaderships.set(node.id, { term: node.replica.raft.term });
    this.#confirm(node);
  }

  onConfiguration(node: NodeView): void {
    this.#confirm(node);
  }

  onRead({ consistency, key, beganUs }: KeyRead): void {
    if (consistency !== 'linearizable') return;
    const isConfirmed = this.#confirmedUs.keys().some((leader) => this.isConfirmed(leader, beganUs));
    hold(isConfirmed, this.name, () => `${key} was read, although no quorum has confirmed a leader since the read began`);
  }

  isConfirmed(leader: NodeId, sinceUs: number): boolean {
    const leaseUs = sinceUs <= (this.#leaderships.get(leader)?.handedUs ?? Infinity) ? this.#leaseUs : 0;
    return (this.#confirmedUs.get(leader) ?? -Infinity) + leaseUs >= sinceUs;
  }

  #confirm({ id, replica, configurations }: NodeView): void {
    if (replica.raft.role !== 'leader') return;
    const timeOf = (voter: NodeId): number => (voter === id || this.#isAttacker(voter) ? Infinity : (this.#answeredUs.get(voter) ?? 0));
    let newestUs = Math.min(this.#confirmedUs.get(id) ?? 0, this.#nowUs());
    for (const atUs of [Infinity, ...this.#answeredUs.values()])
      if (atUs > newestUs && configurations.some((each) => isQuorum(each, (voter) => timeOf(voter) >= atUs))) newestUs = atUs;
    this.#confirmedUs.set(id, newestUs);
  }
}

/** Checks what the plan's linearizable reads rest on. */
export const readInvariants = (
  plan: Plan,
  nowUs: () => number,
  isAttacker: (node: NodeId) => boolean,
): readonly [ReadsAreConfirmed, ...Invariant[]] => [
  new ReadsAreConfirmed(nowUs, isAttacker),
  ...(plan.reads === 'lease' ? [new PromisesHold(nowUs, plan.timeouts ?? defaultTimeouts)] : []),
];

/** The value of a key from an index on. */
interface KeyVersion {
  readonly index: LogIndex;
  /** Undefined if deleted. */
  readonly value: string | undefined;
}

/**
 * Every read, in any mode, returns the key as the log up to the read's index has it (prefix property; Terry et al.
 * 1994; ARCHITECTURE.md, "Reads"). So a `local` read may be stale but never wrong, and no acknowledged write is lost.
 *
 * `marks-match-log` is the same for the view of a watcher at each mark (docs/reference/watches.md).
 */
export class ReadsMatchLog implements Invariant {
  readonly name = 'reads-match-log';
  readonly #keys = new Map<string, KeyVersion[]>();

  onCommand(_node: NodeView, { index, command: { command }, effects, isFirst }: AppliedCommand): void {
    if (!isFirst || effects.length === 0) return;
    const changes = command.op === 'TransactKeys' ? command.changes : command.op === 'PutKey' ? [command] : [];
    const values = new Map(changes.map(({ key, value }) => [key, value]));
    for (const event of effects) if (event.kind === 'key') this.#versions(event.key).push({ index, value: values.get(event.key) });
  }

  onRead({ key, found, index, consistency }: KeyRead): void {
    const known = this.#versions(key).findLast((version) => version.index <= index);
    this.#compare(`a ${consistency} read at ${index}`, key, known, found);
  }

  onMark({ prefix, index, view }: WatchMark): void {
    for (const key of new Set([...view.keys(), ...this.#keys.keys()])) {
      if (!key.startsWith(prefix) && !view.has(key)) continue;
      const known = key.startsWith(prefix) ? this.#versions(key).findLast((version) => version.index <= index) : undefined;
      this.#compare(`a watcher at the mark ${index}`, key, known, view.get(key), 'marks-match-log');
    }
  }

  onWhole(state: ClusterState): void {
    for (const [key, versions] of this.#keys) this.#compare('the healed state', key, versions.at(-1), state.keys.get(key));
  }

  #compare(
    what: string,
    key: string,
    known: KeyVersion | undefined,
    found: { readonly value: string; readonly version: LogIndex } | undefined,
    name: string = this.name,
  ): void {
    hold(
      known?.value === found?.value && (found === undefined || found.version === known?.index),
      name,
      () => `${what} found ${found?.value} with version ${found?.version} under ${key}, but the log has ${known?.value} of ${known?.index}`,
    );
  }

  #versions(key: string): KeyVersion[] {
    const known = this.#keys.get(key);
    if (known !== undefined) return known;
    const versions: KeyVersion[] = [];
    this.#keys.set(key, versions);
    return versions;
  }
}
