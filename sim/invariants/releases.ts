import type { NodeId } from '../../src/core/ids.ts';
import { hold } from '../violation.ts';
import type { Deed, Invariant, NodeView } from './invariant.ts';

/**
 * The state version rises only to one that all voters know (ARCHITECTURE.md, "Versions and audits"). A voter of an
 * earlier release would stop.
 */
export class VotersKnowTheVersion implements Invariant {
  readonly name = 'voters-know-the-version';
  readonly #releaseOf: (node: NodeId) => number;

  /** @param releaseOf returns the newest state version that a node knows. */
  constructor(releaseOf: (node: NodeId) => number) {
    this.#releaseOf = releaseOf;
  }

  onCommand({ replica }: NodeView, { command: { command }, isFirst }: Deed): void {
    if (!isFirst || command.op !== 'SetStateVersion') return;
    const behind = replica.raft.configuration.voters.find((voter) => this.#releaseOf(voter) < command.version);
    hold(behind === undefined, this.name, () => `the state version rises to ${command.version}, which ${behind} doesn't know`);
  }
}
