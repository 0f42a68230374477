import type { NodeId } from '../../core/ids.ts';
import { roundKey, upgradedIn } from '../../core/permit.ts';
import { majority } from '../../core/quorum.ts';
import { dayMs } from '../../core/time.ts';
import { members } from '../../raft/configuration.ts';
import type { SnapshotRecord } from '../../state/snapshot/snapshot-fields.ts';
import type { FrozenState } from '../../state/snapshot/snapshot.ts';
import { type ClusterState, StateHash } from '../../state/state.ts';
import { newestVersion } from '../../state/versions.ts';
import type { AuditedState } from '../../wire/frames.ts';
import type { Context } from '../context.ts';

/** The other members' results for the newest audit that this node has finished. */
export interface AuditResult extends AuditedState {
  readonly equal: readonly NodeId[];
  readonly differing: readonly NodeId[];
  /** Members that have not reported yet, or reported another audit. */
  readonly silent: readonly NodeId[];
}

/** Least time between an audit and one that a member causes, which may lie about its release. */
const hastenedMs = 10_000;

/** Bytes hashed at a time: a millisecond or two. */
const sliceBytes = 64 * 1024;

/**
 * Compares this node's state with the others'. An `AuditState` command makes every node hash its state at that index,
 * in slices. Nodes send the hash to their peers with the heads of their logs. Equal hashes show that the same log led
 * to the same state, even while the nodes run different releases.
 */
export class StateAudit {
  /** Set if this process was started under the permit to restart. */
  isCanary = false;
  readonly #context: Context;
  /** The state that is being hashed. */
  #frozen: FrozenState | undefined;
  #own: AuditedState | undefined;
  readonly #told = new Map<NodeId, AuditedState>();
  #reported = '';
  /** State version of the newest audit. */
  #version = 0;
  /** When the last audit began, by the log's time. Undefined until a leader asks. */
  #lastTs: number | undefined;
  #isHastened = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Result of the newest audit that this node has finished. */
  get own(): AuditedState | undefined {
    return this.#own;
  }

  /**
   * True if a majority of the voters have the same state and only this node's differs. False during an upgrade, when
   * the majority may be wrong.
   */
  get isOdd(): boolean {
    const own = this.#own;
    const { voters, outgoing } = this.#context.raft.configuration;
    if (own === undefined || outgoing.length > 0) return false;
    const others = [...this.#told].filter(([, { index }]) => index === own.index);
    const isUpgrading = [own, ...this.#told.values()].some(({ knows }) => knows !== this.#version);
    const hashes = new Set(others.map(([, { hash }]) => hash));
    const isAlone = hashes.size === 1 && !hashes.has(own.hash);
    const isOutvoted = others.filter(([node]) => voters.includes(node)).length >= majority(voters.length);
    return isAlone && isOutvoted && !isUpgrading && !this.#isInRound;
  }

  /**
   * True while a release is rolled out that may have no new state version. Then a node with the old release keeps its
   * state. So does a canary, or it would hide its fault. One that was restarted without a permit may have gone back.
   */
  get #isInRound(): boolean {
    const { keys, version, ts } = this.#context.applier.state;
    const upgraded = upgradedIn(keys.get(roundKey)?.value, version, ts) ?? [];
    return upgraded.length > 0 && (this.isCanary || !upgraded.includes(this.#context.id));
  }

  /** For the leader: makes the next audit due soon. */
  hasten(): void {
    this.#isHastened = true;
  }

  /** Forgets the result, because this node's state has been replaced. */
  forget(): void {
    this.#own = undefined;
  }

  /** For the leader: returns true, once per audit, when the next audit is due. */
  takeDue(ts: number): boolean {
    this.#lastTs ??= ts;
    const { auditEveryMs = dayMs } = this.#context;
    const isSoon = this.#isHastened && this.#frozen === undefined;
    const isDue = ts - this.#lastTs >= (isSoon ? Math.min(hastenedMs, auditEveryMs) : auditEveryMs);
    if (isDue) this.#lastTs = ts;
    return isDue;
  }

  /** Starts an audit, because an `AuditState` command was applied. It replaces an audit that is still running. */
  begin(state: ClusterState): void {
    const { index, ts, version } = state;
    this.#lastTs = ts;
    this.#isHastened = false;
    this.#version = version;
    const current = members(this.#context.raft.configuration);
    for (const node of this.#told.keys()) if (!current.includes(node)) this.#told.delete(node);
    this.#frozen?.release();
    const frozen = state.freeze();
    this.#frozen = frozen;
    const left = frozen.records[Symbol.iterator]();
    const hash = new StateHash();
    const next = (): void => {
      if (this.#frozen !== frozen) return;
      if (!hashSome(hash, left)) return this.#context.turns.defer(next);
      frozen.release();
      this.#frozen = undefined;
      this.#own = { index, hash: hash.finish(), knows: this.#context.knownVersion ?? newestVersion };
      return this.#report();
    };
    this.#context.turns.defer(next);
  }

  /** Records a peer's hash, or that it has none any more. */
  hear(from: NodeId, audited: AuditedState | undefined): void {
    const known = this.#told.get(from);
    if (known?.index === audited?.index && known?.hash === audited?.hash) return;
    if (audited === undefined) this.#told.delete(from);
    else this.#told.set(from, audited);
    this.#report();
  }

  /** Undefined until this node has finished an audit. */
  result(): AuditResult | undefined {
    const own = this.#own;
    if (own === undefined) return undefined;
    const others = members(this.#context.raft.configuration).filter((node) => node !== this.#context.id);
    const answers = others.map((node) => {
      const told = this.#told.get(node);
      return { node, hash: told?.index === own.index ? told.hash : undefined };
    });
    const nodesOf = (holds: (hash: string | undefined) => boolean): NodeId[] =>
      answers.filter(({ hash }) => holds(hash)).map(({ node }) => node);
    return {
      ...own,
      equal: nodesOf((hash) => hash === own.hash),
      differing: nodesOf((hash) => hash !== undefined && hash !== own.hash),
      silent: nodesOf((hash) => hash === undefined),
    };
  }

  #report(): void {
    const result = this.result();
    if (result === undefined || result.differing.length === 0) return;
    const { index, equal, differing } = result;
    const detail = `STATE_DIVERGENCE: at index ${index} this node's state differs from that of ${differing.join(' and ')}`;
    if (detail === this.#reported) return;
    this.#reported = detail;
    this.#context.logger.error({ index, equal, differing }, detail);
  }
}

/** Returns true when all records are hashed. */
function hashSome(hash: StateHash, records: Iterator<SnapshotRecord>): boolean {
  for (let bytes = 0; bytes < sliceBytes;) {
    const next = records.next();
    if (next.done === true) return true;
    bytes += hash.add(next.value);
  }
  return false;
}
