import { proposalLimits } from '../../byzantine/proposal.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { VoteDecision } from '../../verify/document.ts';
import { checkFields, jsonOf } from '../arguments.ts';
import type { WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';
import { VoteRequests } from './vote-requests.ts';
import type { DecideOptions, VoteSubmission, VoteTerms } from './vote-types.ts';
import type { VoteVerifier } from './vote-verifier.ts';

interface NewVote {
  readonly kind: string;
  readonly subject: string;
  readonly payload: string;
  readonly timeoutMs: number;
  readonly validMs: number;
}

export interface VoteCalls {
  /**
   * Opens a vote, waits for its end, and verifies its certificate. Check `outcome`: a rejection is a decision too. The
   * votes of one turn of the event loop share a request. @throws QuorateError `bad_certificate` if the proof fails.
   */
  readonly decide: (vote: VoteSubmission, options: DecideOptions) => Promise<VoteDecision>;
  /** @internal For `ctx.vote`. @throws QuorateError if the genesis is unusable. */
  readonly verifierFor: (trusted: Pick<DecideOptions, 'genesis' | 'chain'>) => Promise<VoteVerifier>;
  /** @internal For `agent run --vote`. */
  readonly open: (vote: NewVote, options: WriteOptions) => Promise<{ id: string }>;
  /** @internal Sends an empty list, which opens nothing, but needs the same rights. */
  readonly checkRights: (options: WriteOptions) => Promise<unknown>;
}

export function voteCalls(via: Requester): VoteCalls {
  const requests = new VoteRequests(via);
  let trusted: (DecideOptions & { readonly verifier: Promise<VoteVerifier> }) | undefined;

  /** The first call loads the code that verifies. */
  function verifierFor({ genesis, chain }: Pick<DecideOptions, 'genesis' | 'chain'>): Promise<VoteVerifier> {
    if (!genesis) throw invalid('decide needs the option genesis: the text of genesis.json, from a source that you trust');
    if (trusted?.genesis !== genesis || trusted.chain !== chain)
      trusted = { genesis, chain, verifier: import('./vote-verifier.ts').then((loaded) => new loaded.VoteVerifier(genesis, chain)) };
    return trusted.verifier;
  }

  return {
    async decide(given, options) {
      checkFields('options of decide', options, ['genesis', 'chain', 'idempotencyKey', 'signal']);
      const vote = voteTermsOf(given);
      const verifier = await verifierFor(options);
      return verifier.decisionOn(vote, await requests.untilEnd(vote, options));
    },
    verifierFor,
    open: (vote, options) => via.send('POST', '/v1/votes', vote, options),
    checkRights: (options) => via.send('POST', '/v1/votes', [], options),
  };
}

export const voteFields = ['subject', 'kind', 'payload', 'options', 'minSupport', 'timeoutMs', 'validMs', 'bundle'];
const invalid = (detail: string): QuorateError => new QuorateError(failure('invalid_argument', detail));

/** A copy, which later changes by the caller don't reach. The node checks the limits. @throws QuorateError */
export function voteTermsOf(vote: VoteSubmission): VoteTerms {
  checkFields('vote', vote, voteFields);
  const { subject, kind = 'decision', payload = '', options = ['approve', 'reject'], minSupport, timeoutMs, validMs, bundle } = vote;
  if (typeof subject !== 'string' || !Array.isArray(options))
    throw invalid('a vote needs a text as its subject, and a list as its options');
  if (payload instanceof Uint8Array) throw invalid("the payload of a vote is text or JSON; read a file with the encoding 'utf8'");
  const text = typeof payload === 'string' ? payload : jsonOf('payload', payload, proposalLimits.payloadBytes);
  return { subject, kind, payload: text, options: [...options], minSupport, timeoutMs, validMs, bundle };
}
