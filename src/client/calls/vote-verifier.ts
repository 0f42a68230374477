import { BoundedMap } from '../../core/bounded-map.ts';
import { failure, messageOf, QuorateError } from '../../core/errors.ts';
import { decisionIn, type VoteDecision } from '../../verify/document.ts';
import { type CertificateDocument, certificateVerifier, type Verdict } from '../../verify/index.ts';
import { sha256Of } from '../arguments.ts';
import type { EndedVote, VoteTerms } from './vote-types.ts';

/** The requests that share a bundle are answered together, so a few certificates are enough. */
const maxRemembered = 16;

/** Verifies each certificate once, and checks for each vote that the certificate answers exactly that vote. */
export class VoteVerifier {
  readonly #verify: ReturnType<typeof certificateVerifier>;
  readonly #epochs: { readonly chain?: string };
  readonly #verdicts = new WeakMap<CertificateDocument, Verdict>();
  /** Valid certificates by id, as rebuilt from their signed bytes. */
  readonly #valid = new BoundedMap<string, CertificateDocument>(maxRemembered);

  /** @throws QuorateError if the genesis is unusable. */
  constructor(genesis: string, chain: string | undefined) {
    this.#epochs = chain === undefined ? {} : { chain };
    try {
      this.#verify = certificateVerifier(genesis);
    } catch (error) {
      throw new QuorateError(failure('invalid_argument', `${messageOf(error)}; pass the text of genesis.json`), { cause: error });
    }
  }

  /** @throws QuorateError `bad_certificate` */
  decisionOn(vote: VoteTerms, ended: EndedVote): VoteDecision {
    const verdict = this.#verdicts.getOrInsertComputed(ended.certificate, () => this.#verdictOn(ended.certificate));
    return decisionBy(verdict, vote, ended.item);
  }

  /** The same for a decision that was acted on, which may have expired since. @throws QuorateError `bad_certificate` */
  pastDecisionOn(vote: VoteTerms, { certificate, item }: EndedVote): VoteDecision {
    return decisionBy(this.#verify(JSON.stringify(certificate), this.#epochs), vote, item);
  }

  #verdictOn(given: CertificateDocument): Verdict {
    const document = this.#valid.get(given.id);
    const nowMs = Date.now();
    if (document !== undefined && nowMs <= document.notAfterMs) return { valid: true, document };
    const verdict = this.#verify(JSON.stringify(given), { ...this.#epochs, nowMs });
    if (verdict.valid) this.#valid.set(verdict.document.id, verdict.document);
    return verdict;
  }
}

function decisionBy(verdict: Verdict, vote: VoteTerms, at: number): VoteDecision {
  if (!verdict.valid) throw badCertificate(vote, verdict.objections.map(({ detail }) => detail).join('; '));
  const certificate = verdict.document;
  const item = certificate.items[at];
  if (item?.subject !== vote.subject || item.payloadDigest !== sha256Of(vote.payload) || !hasTerms(certificate, vote))
    throw badCertificate(vote, 'it is about another vote');
  return decisionIn(certificate, at);
}

const hasTerms = ({ kind, options, minSupport, quorum }: CertificateDocument, vote: VoteTerms): boolean =>
  kind === vote.kind &&
  minSupport === (vote.minSupport ?? quorum) &&
  options.length === vote.options.length &&
  options.every((option) => vote.options.includes(option));

const badCertificate = ({ subject }: VoteTerms, why: string): QuorateError =>
  new QuorateError(failure('bad_certificate', `the certificate for ${subject} is not valid: ${why}`));
