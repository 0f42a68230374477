import type { NodeId } from '../../src/core/ids.ts';
import type { Voting } from '../../src/voting/voting.ts';
import { hold } from '../violation.ts';

/**
 * A member that has lost its records of an epoch in which it could vote takes no part in that epoch again, also after a
 * restart (docs/guide/votes.md). A second ballot needs a rare history, but the permission to cast one shows at once.
 */
export class ForgetfulMembersAbstain {
  readonly #seen = new Map<NodeId, { readonly epoch: number; hasForgotten: boolean }>();

  /** The member sends a frame of votes, so what it believes is durable. */
  onSent(id: NodeId, { mayVote, configuration: { epoch } }: Voting): void {
    const seen = this.#seen.get(id);
    if (seen?.epoch !== epoch) {
      if (mayVote) this.#seen.set(id, { epoch, hasForgotten: false });
    } else if (seen.hasForgotten) hold(!mayVote, 'forgetful-members-abstain', () => `${id} may vote again in epoch ${epoch}`);
    else seen.hasForgotten = !mayVote;
  }
}
