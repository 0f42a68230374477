import { proposalLimits } from '../../byzantine/proposal.ts';
import { dayMs } from '../../core/time.ts';
import { Flaw } from '../../state/field.ts';
import type { LoggedTerms } from '../../state/logged-votes.ts';
import { termsField } from '../../state/vote-rules.ts';
import type { VoteDecision } from '../../verify/document.ts';
import { checkFields, sha256Of } from '../arguments.ts';
import type { VoteTerms } from '../calls/vote-types.ts';
import type { VoteVerifier } from '../calls/vote-verifier.ts';
import { type VoteCalls, voteFields, voteTermsOf } from '../calls/votes.ts';
import type { AwaitedVote } from './step-context.ts';
import { waitMsOf } from './step-options.ts';

/** One call of `ctx.vote`: the terms for the cluster, and the check of the decision that comes back. */
export class StepVote {
  readonly terms: LoggedTerms;
  readonly #asked: VoteTerms;
  readonly #trusted: Pick<AwaitedVote, 'genesis' | 'chain'>;
  readonly #calls: Pick<VoteCalls, 'verifierFor'>;

  /** @throws Error if the vote is not valid. */
  constructor(given: AwaitedVote, calls: Pick<VoteCalls, 'verifierFor'>) {
    checkFields('vote', given, [...voteFields, 'openFor', 'genesis', 'chain']);
    const { openFor, genesis, chain, ...vote } = given;
    if (openFor !== undefined && vote.timeoutMs !== undefined) throw new RangeError('it has both openFor and timeoutMs; give one of them');
    if (chain !== undefined && genesis === undefined) throw new RangeError('its chain needs a genesis');
    const timeoutMs = waitMsOf(openFor ?? vote.timeoutMs ?? dayMs, 'time to vote');
    const { min, max } = proposalLimits.timeoutMs;
    if (timeoutMs < min || timeoutMs > max)
      throw new RangeError(`its time to vote is ${timeoutMs} ms; give from ${min} ms to ${max / dayMs} days`);
    this.#asked = voteTermsOf(vote);
    const { kind, subject, payload, options, minSupport, validMs } = this.#asked;
    // A vote that the cluster can't read would spoil the command for the waits beside it.
    const terms = termsField.read([kind, subject, payload.toWellFormed(), options, minSupport ?? null, timeoutMs, validMs ?? null], 0);
    if (terms instanceof Flaw) throw new RangeError(terms.detail);
    this.terms = terms;
    this.#trusted = { genesis, chain };
    this.#calls = calls;
  }

  /** Undefined without a genesis. @throws QuorateError if the genesis is unusable. */
  async verifier(): Promise<VoteVerifier | undefined> {
    const { genesis, chain } = this.#trusted;
    return genesis === undefined ? undefined : await this.#calls.verifierFor({ genesis, chain });
  }

  /**
   * Checks the saved decision. It must not have expired if it `isNew`; otherwise the handler may have acted on it.
   *
   * @throws Error if the handler must not act on it.
   */
  async checked(saved: VoteDecision, isNew: boolean): Promise<VoteDecision> {
    const { kind, subject, payload } = this.#asked;
    const { certificate } = saved;
    const [item] = certificate.items;
    if (certificate.kind !== kind || item?.subject !== subject || item.payloadDigest !== sha256Of(payload))
      throw new Error('the members have voted on another kind, subject or payload than the handler names now');
    const verifier = await this.verifier();
    if (verifier === undefined) return saved;
    const ended = { certificate, item: 0 };
    const decision = verifier.pastDecisionOn(this.#asked, ended);
    return isNew && decision.state === 'decided' ? verifier.decisionOn(this.#asked, ended) : decision;
  }
}
