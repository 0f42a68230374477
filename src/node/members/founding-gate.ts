import type { Clock } from '../../core/time.ts';
import type { RejoinState } from '../../raft/rejoin-state.ts';
import type { Roster } from './genesis.ts';

/** The knowledge of a node's surroundings about members that the genesis doesn't name. */
export interface FoundingTerms {
  /**
   * Says why such members may exist, and how the operator permits a founding. A node with an empty volume then founds
   * nothing. It doesn't bind a node whose directory was made for a first start.
   */
  readonly objection: string | undefined;
  /** Time for which the node waits for such members to dial it, before it founds. */
  readonly listenMs: number;
}

/** The terms of a node that is known to start for the first time. */
export const firstStart: FoundingTerms = { objection: undefined, listenMs: 0 };

/** A sign that the cluster may have later members. */
export interface FoundingObjection {
  readonly from: 'terms' | 'dial' | 'roster';
  readonly reason: string;
}

export type FoundingVerdict =
  { readonly is: 'listening' | 'permitted' } | { readonly is: 'refused'; readonly objection: FoundingObjection };

/**
 * Decides whether a founder without a log may take part in the cluster's first election.
 *
 * Raft asks only the other founders whether they are empty. But a cluster may have grown, and its later members may
 * have the log after all founders have lost their disks. The founders would then begin a second cluster with the same
 * id. So any sign of a later member closes the gate for the life of the process (docs/decisions/0110).
 */
export class FoundingGate {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #listenMs: number;
  #objection: FoundingObjection | undefined;
  /** Undefined until other nodes can dial this one. */
  #listeningSinceMs: number | undefined;

  constructor({ objection, listenMs }: FoundingTerms, stored: RejoinState, clock: Pick<Clock, 'monotonicMs'>) {
    this.#objection = objection === undefined || stored.kind === 'maybe-new' ? undefined : { from: 'terms', reason: objection };
    this.#listenMs = listenMs;
    this.#clock = clock;
  }

  get verdict(): FoundingVerdict {
    if (this.#objection !== undefined) return { is: 'refused', objection: this.#objection };
    const nowMs = this.#clock.monotonicMs();
    return { is: nowMs - (this.#listeningSinceMs ?? nowMs) < this.#listenMs ? 'listening' : 'permitted' };
  }

  /** Called when the peer port is open. */
  start(): void {
    this.#listeningSinceMs = this.#clock.monotonicMs();
  }

  /** A node that this one doesn't know has dialled it by its id. Only a member has a reason to do that. */
  onStranger(): void {
    this.#objection ??= { from: 'dial', reason: 'a node that is no founder has dialled it' };
  }

  /** A list of the members beyond the index 0 proves that the cluster has run. */
  onRoster({ index }: Pick<Roster, 'index'>): void {
    if (index > 0) this.#objection = { from: 'roster', reason: 'its cluster has run before, and the other members will repair it' };
  }
}
