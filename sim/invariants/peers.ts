import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import { defaultTimeouts } from '../plan/plan.ts';
import { hold } from '../violation.ts';
import type { Facts, Invariant, NodeView } from './invariant.ts';

/** The shortest silence, by the node's own clock. */
const quietHeartbeats = 3;
/**
 * The same if the connection was closed, and other nodes got no answer either. They count one heartbeat by their
 * clocks, which may be a fifth fast while this node's is a fifth slow.
 */
const tornHeartbeats = 0.8 / 1.2;

/**
 * No link is declared lost while its frames arrive, or wait to be read by a node that was paused
 * (docs/internals/network.md, "Failure detection"; Lifeguard).
 */
export class NoFalseLoss implements Invariant {
  readonly name = 'no-false-loss';
  readonly #heartbeatMs: number;

  constructor(heartbeatMs = defaultTimeouts.heartbeatMs) {
    this.#heartbeatMs = heartbeatMs;
  }

  onLinkLost(node: NodeView, peer: NodeId, quietMs: number, isTorn: boolean): void {
    hold(
      quietMs >= (isTorn ? tornHeartbeats : quietHeartbeats) * this.#heartbeatMs,
      this.name,
      () => `${node.id} declared ${peer} lost only ${quietMs} ms after its last frame`,
    );
  }
}

/**
 * No node rejects gossip of an honest node as malformed or forged (docs/internals/network.md, "Who is believed").
 * Twenty rejections in a second would spend that node's budget.
 */
export class NoFalseBlame implements Invariant {
  readonly name = 'no-false-blame';
  readonly #facts: Pick<Facts, 'attackers'>;

  constructor(facts: Pick<Facts, 'attackers'>) {
    this.#facts = facts;
  }

  onGossip(node: NodeId, from: NodeId, refused: number): void {
    hold(refused === 0 || this.#facts.attackers.has(from), this.name, () => `${node} has rejected gossip of ${from}, which is honest`);
  }
}

/**
 * A split is reported as healed only when every voter has, on its disk, all that was committed when the sides met
 * (docs/internals/network.md, "Healing").
 */
export class HealedMeansEqual implements Invariant {
  readonly name = 'healed-means-equal';
  readonly #facts: Pick<Facts, 'agreed'>;

  constructor(facts: Pick<Facts, 'agreed'>) {
    this.#facts = facts;
  }

  onHealed(node: NodeView, index: LogIndex, voters: readonly NodeView[]): void {
    const term = node.replica.raft.termAt(index) ?? this.#facts.agreed.at(index)?.term;
    if (index === 0) return;
    for (const { id, disk } of voters) {
      // No entry ends at an index that a liar has named, so the length of the log must do.
      const hasEntry = term === undefined ? disk.lastIndex >= index : disk.holds(index, term);
      hold(
        disk.lost !== undefined || disk.snapshotIndex >= index || hasEntry,
        this.name,
        () => `${node.id} reports the split as healed up to ${index}, but ${id} has a log up to ${disk.lastIndex} only`,
      );
    }
  }
}
