import { LightCrypto } from '../../../sim/votes/light-crypto.ts';
import { proposalNumber } from '../../../sim/votes/light-crypto.ts';
import type { Statement } from '../../../src/byzantine/agreement/statement.ts';
import { firstStatement } from '../../../src/byzantine/agreement/statement.ts';
import { bitmapOf, type ProposalFacts, type SignedBallot, type SignedExpiry } from '../../../src/byzantine/ballots/ballot.ts';
import { digest } from '../../../src/byzantine/digest.ts';
import type { MemberIndex } from '../../../src/byzantine/epoch.ts';

export const x = digest('a'.repeat(64));
export const y = digest('b'.repeat(64));
export const z = digest('c'.repeat(64));

/** A first statement except for these fields. It asks only for its own view unless the fields say otherwise. */
export const statement = (fields: Partial<Statement> = {}): Statement => ({
  ...firstStatement(1),
  viewChange: fields.view ?? 0,
  revision: 1,
  ...fields,
});

export const vote = (view: number, value: typeof x) => ({ view, value });

/** Four members, one item, two options, three ballots for one. */
export const proposalFacts: ProposalFacts = { proposal: proposalNumber(0), n: 4, items: 1, options: 2, minSupport: 3 };

/** Signatures and hashes for tests. */
export class Signing extends LightCrypto {
  by(voter: MemberIndex, ...choices: number[]): SignedBallot {
    return this.ballot(voter, { proposal: proposalFacts.proposal, voter, choices: Uint8Array.from(choices) });
  }

  /** A ballot that its voter did not sign. */
  forged(voter: MemberIndex, ...choices: number[]): SignedBallot {
    return this.ballot(voter + 1, { proposal: proposalFacts.proposal, voter, choices: Uint8Array.from(choices) });
  }

  expiryBy(voter: MemberIndex, of: ProposalFacts = proposalFacts, ...items: number[]): SignedExpiry {
    return this.expiry(voter, { proposal: of.proposal, voter, items: bitmapOf(of.items, (item) => items.includes(item)) });
  }
}
