import type { KnownEpochs } from './chain.ts';
import { type CertificateDocument, type DecidedItem, decisionText } from './document.ts';

/** The content that the caller expects in the certificate. A missing field is not checked. */
export interface Expectation extends KnownEpochs {
  readonly kind?: string;
  /** The subject of one of the items. `option` and `payloadDigest` apply to the same item. */
  readonly subject?: string;
  /** The SHA-256 of the payload, as 64 hexadecimal digits. */
  readonly payloadDigest?: string;
  /** The outcome, for example `approve`. Without it, a certificate of a rejection is valid too. */
  readonly option?: string;
  /**
   * The current time in milliseconds since 1970. If given, the certificate must be good for acting now. So it is
   * rejected if it has expired, with 2 s of tolerance for clock skew. With a chain it is also rejected if its epoch is
   * neither the chain's last nor the one before, because others may have the keys of members who left.
   */
  readonly nowMs?: number;
  /** Accept clusters of fewer than 4 members, which tolerate no Byzantine member. */
  readonly allowNoFaultTolerance?: boolean;
}

/** A reason to reject a certificate. */
export interface Objection {
  /** For programs, for example `quorum_short`. */
  readonly code:
    | 'wrong_cluster'
    | 'wrong_epoch'
    | 'wrong_configuration'
    | 'no_fault_tolerance'
    | 'wrong_proposal'
    | 'invalid_proposal'
    | 'bad_proposal_signature'
    | 'invalid_outcome'
    | 'bad_signature'
    | 'quorum_short'
    | 'bad_ballot'
    | 'unsupported'
    | 'malformed'
    | 'altered'
    | 'bad_chain'
    | 'other_kind'
    | 'other_subject'
    | 'other_payload'
    | 'other_outcome'
    | 'too_late'
    | 'past_epoch';
  /** Describes the flaw for people, and names the member at fault. */
  readonly detail: string;
}

/** The clock skew allowed between the members and the caller. */
const clockSkewMs = 2000;

/** Compares a certificate whose signatures are valid with what its reader expects. */
export function objectionsOf(document: CertificateDocument, expected: Expectation, newestEpoch: number): Objection[] {
  const objections: Objection[] = [];
  if (expected.kind !== undefined && document.kind !== expected.kind)
    objections.push({ code: 'other_kind', detail: `its kind is ${document.kind}; expected ${expected.kind}` });
  const items = document.items.filter(({ subject }) => expected.subject === undefined || subject === expected.subject);
  if (items.length === 0)
    objections.push({ code: 'other_subject', detail: `it is about ${subjects(document.items)}; expected ${expected.subject}` });
  const digest = expected.payloadDigest?.toLowerCase();
  const payloads = items.filter(({ payloadDigest }) => digest === undefined || payloadDigest === digest);
  if (items.length > 0 && payloads.length === 0)
    objections.push({ code: 'other_payload', detail: `its payload does not have the expected SHA-256 ${digest}` });
  // Every matching item must have this outcome, so that an approved item can't hide a rejected one.
  const other = payloads.find((item) => expected.option !== undefined && decisionText(item) !== expected.option);
  if (other !== undefined)
    objections.push({
      code: 'other_outcome',
      detail: `the outcome of ${other.subject} is ${decisionText(other)}; expected ${expected.option}`,
    });
  if (expected.nowMs !== undefined && expected.nowMs > document.notAfterMs + clockSkewMs)
    objections.push({ code: 'too_late', detail: `it expired ${expected.nowMs - document.notAfterMs} ms ago` });
  // At most one member leaves with each epoch. So of the last but one, enough members are still in the cluster.
  if (expected.nowMs !== undefined && document.epoch < newestEpoch - 1)
    objections.push({ code: 'past_epoch', detail: `its members are those of epoch ${document.epoch}; the newest is ${newestEpoch}` });
  return objections;
}

export const subjects = (items: readonly DecidedItem[]): string =>
  items.length === 1 ? (items[0]?.subject ?? '') : `${items.length} other subjects`;
