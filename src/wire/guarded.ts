import { decodeCertificate, encodeCertificate } from '../byzantine/certificates/certificate.ts';
import type { GuardedAction } from '../byzantine/certificates/guard.ts';
import type { Hashes } from '../byzantine/crypto.ts';
import { copyBytes } from '../core/bytes.ts';
import { failure, QuorateError } from '../core/errors.ts';
import { maxChangeContext } from '../raft/configuration-change.ts';
import { maxNameLength } from '../state/bounds.ts';
import { maxCertificateLength, maxGuardedPayloadLength, maxSubjectLength } from './limits.ts';
import { pack, unpack } from './pack.ts';
import { FieldReader } from './reader.ts';

/** The data of a guarded entry: one action with the certificate that permits it, and the leader's timestamp. */
export interface GuardedEntry {
  readonly ts: number;
  readonly certificate: Uint8Array;
  readonly kind: string;
  readonly subject: string;
  readonly payload: string;
}

export const encodeGuarded = ({ ts, certificate, kind, subject, payload }: GuardedEntry): Uint8Array =>
  copyBytes(pack([ts, certificate, kind, subject, payload]));

/** Decodes an untrusted guarded entry. Returns `undefined` if it is malformed. The certificate is not verified here. */
export function decodeGuarded(data: Uint8Array): GuardedEntry | undefined {
  const r = new FieldReader(unpack(data, 0, data.length, (values) => values < 10));
  const entry = {
    ts: r.int(),
    certificate: copyBytes(r.bytes(maxCertificateLength)),
    kind: r.text(maxNameLength),
    subject: r.text(maxSubjectLength),
    payload: r.text(maxGuardedPayloadLength),
  };
  return r.ok ? entry : undefined;
}

const malformed = (): QuorateError => new QuorateError(failure('bad_certificate', 'the certificate is malformed'));

/**
 * Prepares a client's guarded action for the log. It removes the ballots, which are not needed as proof. `subject` may
 * be left out if the certificate has one item.
 *
 * @throws QuorateError bad_certificate if the bytes are malformed, invalid_argument if a subject is required.
 */
export function enactment(
  hashes: Hashes,
  bytes: Uint8Array,
  { subject, payload }: { readonly subject: string | undefined; readonly payload: string },
): { readonly action: GuardedAction; readonly certificate: Uint8Array } {
  const certificate = decodeCertificate(hashes, bytes);
  if (certificate === undefined) throw malformed();
  const { kind, items } = certificate.proposal.proposal;
  const about = subject ?? (items.length === 1 ? items[0]?.subject : undefined);
  if (about === undefined)
    throw new QuorateError(
      failure('invalid_argument', `body subject: the certificate has ${items.length} subjects; name one`, { path: 'subject', in: 'body' }),
    );
  return { action: { kind, subject: about, payload }, certificate: encodeCertificate({ ...certificate, ballots: [] }) };
}

/**
 * Converts a certificate into the context of a membership change: base64, without the ballots.
 *
 * @throws QuorateError bad_certificate if the text is malformed.
 */
export function changeContext(hashes: Hashes, base64: string): string {
  if (base64 === '') return '';
  const certificate = decodeCertificate(hashes, new Uint8Array(Buffer.from(base64, 'base64')));
  const context = certificate && encodeCertificate({ ...certificate, ballots: [] }).toBase64();
  if (context === undefined || context.length > maxChangeContext) throw malformed();
  return context;
}
