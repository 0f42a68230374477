import { checkCertificate, decodeCertificate, flawText, maxCertificateBytes } from '../byzantine/certificates/certificate.ts';
import { successionAction } from '../byzantine/certificates/epoch-chain.ts';
import { rememberSignatures } from '../byzantine/certificates/member-crypto.ts';
import type { VerifySignature } from '../byzantine/crypto.ts';
import { digestOf } from '../byzantine/digest.ts';
import { configurationDigest } from '../byzantine/encoding/encoding.ts';
import type { EpochConfiguration } from '../byzantine/epoch.ts';
import { changeInSubject, changeVoteKind, changeVotePayload, checkResults } from '../core/change-vote.ts';
import { nodeHashes, verifySignature } from '../crypto/node.ts';
import {
  assumedConfiguration,
  epochsOf,
  type FileText,
  followPromotions,
  type Founding,
  foundingOf,
  isRecord,
  type KnownEpochs,
  parse,
  textOf,
} from './chain.ts';
import { alteredFields, certificateDocument, type CertificateDocument } from './document.ts';
import { type Expectation, type Objection, objectionsOf, subjects } from './expectation.ts';
import type { Promotion } from './promotion.ts';

export type { Promotion } from './promotion.ts';
export { type KnownEpochs } from './chain.ts';
export type { Expectation, Objection } from './expectation.ts';
export { type EvidenceVerdict, verifyEvidence } from './evidence.ts';
export { type CertificateDocument, type DecidedItem, decisionText, type EvidenceDocument } from './document.ts';

export type Verdict =
  { readonly valid: true; readonly document: CertificateDocument } | { readonly valid: false; readonly objections: readonly Objection[] };

/** Enough for the largest certificate in base64, with the fields for people. */
const maxFileCharacters = 4 * maxCertificateBytes;

/**
 * Checks a certificate file against the cluster's genesis file, without network access and without a clock of its own.
 * `valid` means that the cluster decided this. The decision may be a rejection, or an approval of something else: tools
 * that act on approvals use `verifyApproval`.
 *
 * The genesis file has only the founders. Without the chain of epochs, a certificate of other members is rejected as
 * `wrong_epoch`.
 *
 * @param certificate The content of the certificate file.
 * @param genesis The content of the cluster's `genesis.json`, from a source you trust.
 * @throws RangeError if the genesis or `nowMs` is unusable. Flaws of the certificate are in the verdict instead.
 */
export function verifyCertificate(certificate: FileText, genesis: FileText, expected: Expectation = {}): Verdict {
  return verdictOn(certificate, foundingOf(genesis), verifySignature, expected);
}

/** The action that a tool is about to take, which the members must have approved. */
export interface Approval extends KnownEpochs {
  readonly kind: string;
  readonly subject: string;
  /** The exact payload that was voted on; empty if the vote had none. */
  readonly payload: FileText;
  /** The current time in milliseconds since 1970; by default this machine's clock. */
  readonly nowMs?: number;
}

/**
 * The check for tools that act on approvals. It is valid only if the members approved exactly this action and the
 * certificate has not expired. A certificate can be used more than once: a tool that must not act twice has to store
 * the ids of the certificates it acted on. Pass a current `chain`: without it, the founding members count as if none
 * had left.
 *
 * @param certificate The content of the certificate file.
 * @param genesis The content of the cluster's `genesis.json`, from a source you trust.
 * @throws RangeError if the genesis or `nowMs` is unusable, or if kind, subject or payload is missing. Without them,
 * an approval of something else would pass.
 */
export function verifyApproval(certificate: FileText, genesis: FileText, approval: Approval): Verdict {
  const { kind, subject, payload, nowMs = Date.now(), ...known } = approval;
  if (typeof kind !== 'string' || typeof subject !== 'string' || (typeof payload !== 'string' && !(payload instanceof Uint8Array)))
    throw new RangeError('an approval needs a kind, a subject and a payload; the payload is text or bytes');
  const bytes = typeof payload === 'string' ? new TextEncoder().encode(payload) : payload;
  const payloadDigest = digestOf(nodeHashes.sha256(bytes));
  return verifyCertificate(certificate, genesis, { ...known, kind, subject, payloadDigest, option: 'approve', nowMs });
}

/** The commit that a tool is about to merge. */
export interface CommitApproval extends KnownEpochs, Pick<Approval, 'nowMs'> {
  /** As `quorate task review` shows it: the remote's URL without credentials, or else the folder's name. */
  readonly repository: string;
  /** Its whole hash, in lower case. */
  readonly commit: string;
}

/** Like `verifyApproval`, for the vote of `agent run --vote`: valid only for this commit of this repository. */
export function verifyCommit(certificate: FileText, genesis: FileText, approval: CommitApproval): Verdict {
  const { repository, commit, nowMs = Date.now(), ...known } = approval;
  if (typeof repository !== 'string' || typeof commit !== 'string') throw new RangeError('an approval needs a repository and a commit');
  const verdict = verifyCertificate(certificate, genesis, { ...known, kind: changeVoteKind, option: 'approve', nowMs });
  if (!verdict.valid) return verdict;
  const items = verdict.document.items.filter(({ subject }) => changeInSubject(subject)?.commit === commit);
  if (items.length === 0) return invalid('other_subject', `it is about ${subjects(verdict.document.items)}; expected commit ${commit}`);
  const payloads = checkResults.map((check) => new TextEncoder().encode(changeVotePayload({ repository, commit, check })));
  const digests = new Set<string>(payloads.map((payload) => digestOf(nodeHashes.sha256(payload))));
  if (items.some(({ payloadDigest }) => digests.has(payloadDigest))) return verdict;
  return invalid('other_payload', `its payload does not name this commit of the repository ${repository}`);
}

/** The number of cached valid signatures. Votes decided at the same time share signatures. */
const rememberedSignatures = 4096;

/**
 * Like `verifyCertificate`, for checking many certificates of one cluster. It reads the genesis once, and checks a
 * signature shared by several certificates once.
 *
 * @throws RangeError if the genesis is unusable.
 */
export function certificateVerifier(genesis: FileText): (certificate: FileText, expected?: Expectation) => Verdict {
  const founding = foundingOf(genesis);
  const verify = rememberSignatures(verifySignature, rememberedSignatures);
  return (certificate, expected = {}) => verdictOn(certificate, founding, verify, expected);
}

/** The node ids of the members in the newest epoch of the chain. @throws RangeError if it or the genesis is invalid. */
export function latestMembers(genesis: FileText, known: KnownEpochs): readonly string[] {
  const epochs = epochsOf(foundingOf(genesis), known);
  if (!epochs.ok) throw new RangeError(epochs.detail);
  return epochs.configurations.at(-1)?.members.map(({ nodeId }) => nodeId) ?? [];
}

export type PromotionVerdict =
  { readonly valid: true; readonly promotions: readonly Promotion[] } | { readonly valid: false; readonly detail: string };

/**
 * Checks that a cluster is the successor of another: enough of the old recovery keys have signed each promotion between
 * them. If one was made without signatures, the verdict says that no one signed.
 *
 * @param promoted The content of the new cluster's genesis, from any source.
 * @param genesis The content of the old cluster's `genesis.json`, from a source you trust.
 * @throws RangeError if the old genesis is unusable.
 */
export function verifyPromotion(promoted: FileText, genesis: FileText): PromotionVerdict {
  const followed = followPromotions(foundingOf(genesis), promoted);
  return followed.valid ? { valid: true, promotions: followed.promotions } : followed;
}

function verdictOn(file: FileText, founding: Founding, verify: VerifySignature, expected: Expectation): Verdict {
  if (expected.nowMs !== undefined && !Number.isFinite(expected.nowMs))
    throw new RangeError('nowMs must be a number of milliseconds since 1970, such as Date.now()');
  const certificate = textOf(file);
  const document = certificate.length > maxFileCharacters ? undefined : parse(certificate);
  const encoded = isRecord(document) && typeof document['certificate'] === 'string' ? document['certificate'] : undefined;
  if (encoded === undefined) return invalid('malformed', 'it is not a certificate file; expected JSON with the field certificate');
  if (keysIn(certificate) !== keysOf(document)) return invalid('malformed', 'a field is duplicate, or nested too deeply');
  const decoded = decodeCertificate(nodeHashes, new Uint8Array(Buffer.from(encoded, 'base64')));
  if (decoded === undefined) return invalid('malformed', 'the field certificate is not a certificate in base64');
  const { allowNoFaultTolerance = false } = expected;
  const chain = epochsOf(founding, expected);
  if (!chain.ok) return invalid('bad_chain', `the chain of epochs is invalid: ${chain.detail}`);
  const { configurations } = chain;
  const { epoch, configuration: signed } = decoded.attestation;
  const assumed = assumedConfiguration(configurations, epoch);
  const isSigned = assumed !== undefined && configurationDigest(nodeHashes, assumed) === signed;
  const configuration = isSigned ? assumed : (configurations[epoch] ?? configurations.at(-1) ?? founding.configuration);
  const flaws = checkCertificate(decoded, { hashes: nodeHashes, verify, configuration, allowNoFaultTolerance });
  if (flaws.length > 0)
    return { valid: false, objections: flaws.map((flaw) => ({ code: flaw.code, detail: flawText(flaw, configuration) })) };
  const rebuilt = certificateDocument(decoded, configuration);
  const [field] = alteredFields(isRecord(document) ? document : {}, rebuilt);
  if (field !== undefined) return invalid('altered', `the field ${field} differs from the signed certificate`);
  const objections = objectionsOf(rebuilt, expected, configurations.length - 1);
  if (expected.nowMs !== undefined && isVoid(rebuilt, configuration, configurations[epoch + 1]))
    objections.push({ code: 'past_epoch', detail: `it is void: epoch ${epoch + 1} began with another change of the members` });
  return objections.length > 0 ? { valid: false, objections } : { valid: true, document: rebuilt };
}

/** True for a vote on a change of the members if another change has ended its epoch. */
function isVoid({ kind, items }: CertificateDocument, its: EpochConfiguration, next: EpochConfiguration | undefined): boolean {
  if (next === undefined || (kind !== 'membership' && kind !== 'evict')) return false;
  const made = digestOf(nodeHashes.sha256(new TextEncoder().encode(successionAction(its, next).payload)));
  return items.every(({ payloadDigest }) => payloadDigest !== made);
}

const invalid = (code: Objection['code'], detail: string): Verdict => ({ valid: false, objections: [{ code, detail }] });

// Duplicate fields are rejected, because people may read one and programs the other.

/** Counts the fields in a valid JSON text: each has one colon outside of strings. */
function keysIn(json: string): number {
  let keys = 0;
  for (let at = 0; at < json.length; at++) {
    if (json[at] === ':') keys++;
    else if (json[at] === '"') at = closingQuote(json, at);
  }
  return keys;
}

/** The place of the quote that ends a string: the first one after an even number of backslashes. */
function closingQuote(json: string, opening: number): number {
  for (let at = json.indexOf('"', opening + 1); ; at = json.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (json[at - backslashes - 1] === '\\') backslashes++;
    if (backslashes % 2 === 0) return at;
  }
}

/** A certificate file has four levels. The limit keeps deeply nested input from overflowing the stack. */
const maxDepth = 8;

/** Counts the fields in the parsed value; NaN if it is nested too deeply. */
function keysOf(value: unknown, depth = 0): number {
  if (typeof value !== 'object' || value === null) return 0;
  if (depth > maxDepth) return Number.NaN;
  const parts: readonly unknown[] = Array.isArray(value) ? value : Object.values(value);
  let keys = Array.isArray(value) ? 0 : parts.length;
  for (const part of parts) if (typeof part === 'object') keys += keysOf(part, depth + 1);
  return keys;
}
