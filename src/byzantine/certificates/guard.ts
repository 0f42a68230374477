import { label } from '../encoding/bytes.ts';
import { type Certificate, type CertificateFlaw, checkCertificate, decodeCertificate, flawText, type Trust } from './certificate.ts';
import type { Hashes } from '../crypto.ts';
import { type Digest, digestOf } from '../digest.ts';
import type { EpochConfiguration } from '../epoch.ts';
import { expired, split } from '../ballots/witness.ts';

/** The option that permits a guarded action. Any other outcome permits nothing. */
export const approval = 'approve';

/** The kinds whose certificates the log carries out. */
export const guardedKinds: ReadonlySet<string> = new Set([
  'deployment-approve',
  'secret-unlock',
  'force',
  'task-approve',
  'evict',
  'membership',
]);

/** An action that requires a certificate. */
export interface GuardedAction {
  readonly kind: string;
  readonly subject: string;
  /** The text that was voted on. The certificate has the SHA-256 of its UTF-8 bytes. */
  readonly payload: string;
}

/** Stands for no action: its entry brings a certificate with any outcome into the log. No vote has an empty kind. */
export const endOfVote: GuardedAction = { kind: '', subject: '', payload: '' };

/** The reason why a certificate does not permit an action. */
export type GuardFlaw =
  | CertificateFlaw
  | { readonly code: 'malformed' }
  | { readonly code: 'other_kind'; readonly found: string }
  | { readonly code: 'other_subject'; readonly found: string }
  | { readonly code: 'other_payload'; readonly found: Digest }
  | { readonly code: 'not_approved'; readonly outcome: string };

/** The result of checking a certificate against an action. */
type GuardVerdict = { readonly ok: true; readonly certificate: Certificate } | { readonly ok: false; readonly flaw: GuardFlaw };

export const payloadDigest = (hashes: Hashes, payload: string): Digest => digestOf(hashes.sha256(label(payload)));

/**
 * The check for every guarded action. The leader runs it before it appends, a follower before it acknowledges, and
 * every node when it applies. It depends only on the bytes, the action and the epoch's members, so all honest nodes get
 * the same result.
 */
export function checkGuard(bytes: Uint8Array, action: GuardedAction, trust: Trust): GuardVerdict {
  const certificate = decodeCertificate(trust.hashes, bytes);
  if (certificate === undefined) return { ok: false, flaw: { code: 'malformed' } };
  // The comparison with the action is cheaper than checking a quorum's signatures.
  const mismatch = action.kind === endOfVote.kind ? undefined : flawOfAction(certificate, action, trust.hashes);
  const flaw = mismatch ?? checkCertificate(certificate, trust)[0];
  return flaw === undefined ? { ok: true, certificate } : { ok: false, flaw };
}

function flawOfAction({ attestation, proposal: { proposal } }: Certificate, action: GuardedAction, hashes: Hashes): GuardFlaw | undefined {
  if (proposal.kind !== action.kind) return { code: 'other_kind', found: proposal.kind };
  const wanted = payloadDigest(hashes, action.payload);
  // Every item with this subject must be this action and approved, so that an approved item can't hide a rejected one.
  let isThere = false;
  for (const [item, { subject, payloadDigest: found }] of proposal.items.entries()) {
    if (subject !== action.subject) continue;
    isThere = true;
    if (found !== wanted) return { code: 'other_payload', found };
    const outcome = outcomeText(proposal.options, attestation.outcome[item]);
    if (outcome !== approval) return { code: 'not_approved', outcome };
  }
  return isThere ? undefined : { code: 'other_subject', found: proposal.items[0]?.subject ?? '' };
}

function outcomeText(options: readonly string[], choice: number | undefined): string {
  if (choice === split) return 'no consensus (split)';
  if (choice === undefined || choice === expired) return 'no consensus (expired)';
  return options[choice] ?? 'no option';
}

/** Describes the flaw for people. */
export function guardFlawText(flaw: GuardFlaw, configuration: EpochConfiguration): string {
  if (flaw.code === 'malformed') return 'it is not a certificate';
  if (flaw.code === 'other_kind') return `its kind is ${flaw.found}`;
  if (flaw.code === 'other_subject') return `its subject is ${flaw.found}`;
  if (flaw.code === 'other_payload') return `its payload is a different one, with the SHA-256 ${flaw.found}`;
  if (flaw.code === 'not_approved') return `it does not approve the action; the outcome is ${flaw.outcome}`;
  return flawText(flaw, configuration);
}
