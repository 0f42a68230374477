import { equalBytes } from '../../src/core/bytes.ts';
import type { LogIndex } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import type { Entry, SnapshotMeta } from '../../src/raft/messages.ts';
import { writeResult } from '../../src/state/snapshot/snapshot-fields.ts';
import { hold } from '../violation.ts';
import { fingerprint } from './agreed-log.ts';
import type { AppliedCommand, Facts, Invariant, NodeView, StateView } from './invariant.ts';

/**
 * State Machine Safety (Raft §5.4.3, figure 3): no two nodes apply different entries at one index, and each node
 * applies all of them in order.
 */
export class StateMachineSafety implements Invariant {
  readonly name = 'state-machine-safety';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  onApplied({ id }: NodeView, { index, term, count, data }: Entry, isFirst: boolean): void {
    const { agreed } = this.#facts;
    const known = agreed.at(index);
    if (isFirst) {
      hold(
        agreed.endBefore(index) === index - count,
        this.name,
        () => `${id} applies an entry up to ${index} that does not follow the one before it`,
      );
      return;
    }
    hold(
      known !== undefined && known.term === term && known.print === fingerprint(data, count),
      this.name,
      () => `${id} applies another entry at ${index} (term ${term}, first applied with term ${known?.term})`,
    );
  }
}

/** Whole states are hashed once per this many indices. States grow with the log, so long logs get longer intervals. */
const hashEvery = (index: LogIndex): number => (index <= 1024 ? 64 : 1024);

/**
 * The same log gives the same state (ARCHITECTURE.md, "Invariants"; Schneider 1990: replicas are deterministic state
 * machines). Every command has the same result and as many effects on every node, also when it is applied again after a
 * crash. From time to time the hashes of whole states are compared.
 */
export class SameLogSameState implements Invariant {
  readonly name = 'same-log-same-state';
  /** Results by index and place. */
  readonly #results: string[][] = [];
  readonly #hashes = new Map<LogIndex, Uint8Array>();

  onCommand({ id }: NodeView, { index, result, effects, place = 0 }: AppliedCommand): void {
    const print = `${JSON.stringify(writeResult(result))} with ${effects.length} effects`;
    const results = (this.#results[index] ??= []);
    const known = results[place];
    if (known === undefined) results[place] = print;
    else hold(known === print, this.name, () => `the result of the command at ${index} differs on ${id}: ${print}, not ${known}`);
  }

  onApplied(node: NodeView, { index, count }: Entry): void {
    const every = hashEvery(index);
    if (Math.floor(index / every) > Math.floor((index - count) / every)) this.#compare(node, index, node.replica.state);
  }

  /**
   * The bytes of all snapshots are compared too. Some states are hashed here as well, to check the states restored from
   * them.
   */
  onSnapshotTaken(node: NodeView, { index }: SnapshotMeta): void {
    if (index % 16 === 0) this.#compare(node, index, node.replica.state);
  }

  onSnapshotInstalled(node: NodeView, { index }: SnapshotMeta, state: StateView): void {
    if (this.#hashes.has(index)) this.#compare(node, index, state);
  }

  #compare({ id }: NodeView, index: LogIndex, state: StateView): void {
    // Several times as fast as the state's own hash, which takes record by record.
    const print = nodeHashes.sha256(Buffer.from(JSON.stringify([...state.snapshot()])));
    const known = this.#hashes.get(index);
    if (known === undefined) this.#hashes.set(index, print);
    else hold(equalBytes(known, print), this.name, () => `the state of ${id} at ${index} differs from that of other nodes`);
  }
}

/**
 * A snapshot has the index and term of an applied entry, and two snapshots at one index are equal byte by byte on all
 * nodes (Raft §7; openraft: the snapshot's last log id is a committed one).
 */
export class SnapshotMatchesLog implements Invariant {
  readonly name = 'snapshot-matches-log';
  readonly #facts: Facts;
  readonly #prints = new Map<LogIndex, number>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  onSnapshotTaken(node: NodeView, meta: SnapshotMeta): void {
    this.#check(node, meta);
    const { appliedIndex } = node.replica;
    hold(meta.index === appliedIndex, this.name, () => `${node.id} takes a snapshot at ${meta.index}, but has applied ${appliedIndex}`);
  }

  onSnapshotWritten({ id }: NodeView, { index }: SnapshotMeta, print: number): void {
    const known = this.#prints.get(index);
    hold(known === undefined || known === print, this.name, () => `the snapshot of ${id} at ${index} differs from that of other nodes`);
    this.#prints.set(index, print);
  }

  onSnapshotInstalled(node: NodeView, meta: SnapshotMeta): void {
    this.#check(node, meta);
  }

  #check({ id }: NodeView, { index, term }: SnapshotMeta): void {
    const entry = this.#facts.agreed.at(index);
    hold(entry?.term === term, this.name, () => `${id} has a snapshot at ${index} in term ${term}, where term ${entry?.term} was applied`);
  }
}

/**
 * An audit finds equal states on all nodes that were not tampered with (ARCHITECTURE.md, "Versions and audits"). A
 * false alarm would stop an upgrade, or a node.
 */
export class AuditsAgree implements Invariant {
  readonly name = 'audits-agree';
  readonly #facts: Pick<Facts, 'rewritten' | 'attackers'>;

  constructor(facts: Pick<Facts, 'rewritten' | 'attackers'>) {
    this.#facts = facts;
  }

  afterTurn({ id, replica }: NodeView): void {
    const audit = replica.divergence.audit.result();
    if (audit === undefined || this.#facts.rewritten.has(id)) return;
    const other = audit.differing.find((node) => !this.#facts.rewritten.has(node) && !this.#facts.attackers.has(node));
    hold(other === undefined, this.name, () => `${id} reports that the state of ${other} differs at index ${audit.index}`);
  }
}
