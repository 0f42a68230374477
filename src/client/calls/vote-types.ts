import type { CertificateDocument } from '../../verify/document.ts';

/** A question for the voters. */
export interface VoteSubmission {
  /** Up to 256 bytes. */
  readonly subject: string;
  /** By default `decision`. */
  readonly kind?: string | undefined;
  /** Up to 64 KiB. A string is voted on as it is, and any other value as its JSON. */
  readonly payload?: unknown;
  /** By default `approve` and `reject`. */
  readonly options?: readonly string[] | undefined;
  /** The number of ballots that an option needs; by default the Byzantine quorum. */
  readonly minSupport?: number | undefined;
  /** How long the voters have for their ballots; by default 5 s. */
  readonly timeoutMs?: number | undefined;
  /** How long from now the decision may be acted on; by default until a day after the time to vote. */
  readonly validMs?: number | undefined;
  /** False gives the vote a certificate of its own, which shows no other subjects. */
  readonly bundle?: boolean | undefined;
}

export interface DecideOptions {
  /** The text of the cluster's `genesis.json`, from a source that you trust. */
  readonly genesis: string;
  /** The text of a current chain of epochs. It is needed once the voters have changed. */
  readonly chain?: string | undefined;
  /** Calls with the same key get the same vote, at any node and after any crash. Such a vote is never bundled. */
  readonly idempotencyKey?: string | undefined;
  /** Ends the wait. A vote that was opened goes on. */
  readonly signal?: AbortSignal | undefined;
}

/** A submission with its defaults, and with its payload as text. */
export interface VoteTerms extends VoteSubmission {
  readonly kind: string;
  readonly payload: string;
  readonly options: readonly string[];
}

/** A node's word on the end of a vote, before it is verified. */
export interface EndedVote {
  readonly certificate: CertificateDocument;
  readonly item: number;
}
