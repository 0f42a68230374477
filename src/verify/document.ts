import { abstain } from '../byzantine/ballots/ballot.ts';
import { split } from '../byzantine/ballots/witness.ts';
import { type Certificate, encodeCertificate } from '../byzantine/certificates/certificate.ts';
import { encodeAccusation } from '../byzantine/channel/evidence-encoding.ts';
import type { EpochConfiguration, MemberIndex } from '../byzantine/epoch.ts';
import type { Accusation, Evidence } from '../byzantine/evidence.ts';
import type { Item } from '../byzantine/proposal.ts';
import { byzantineQuorum, faultTolerance } from '../byzantine/quorum.ts';
import { isRecord } from './chain.ts';

/** The outcome of one item: the option that won, or the reason why none did. */
type DocumentedDecision =
  { readonly result: 'decided'; readonly option: string } | { readonly result: 'no_consensus'; readonly reason: 'split' | 'expired' };

export type DecidedItem = { readonly subject: string; readonly payloadDigest: string } & DocumentedDecision;

/** Describes an outcome in a few words. */
export const decisionText = (item: DecidedItem): string => (item.result === 'decided' ? item.option : `no consensus (${item.reason})`);

/**
 * A certificate as a JSON file. Only the field `certificate` is proof; all other fields are derived from it for people
 * to read.
 */
export interface CertificateDocument {
  readonly format: 'quorate-certificate/1';
  /** The proposal's id. */
  readonly id: string;
  readonly cluster: string;
  readonly epoch: number;
  readonly kind: string;
  readonly items: readonly DecidedItem[];
  readonly options: readonly string[];
  readonly minSupport: number;
  /** The number of members, how many of them may be Byzantine, and how many signatures are required. */
  readonly n: number;
  readonly f: number;
  readonly quorum: number;
  readonly proposer: string;
  /** The time, in milliseconds since 1970, after which the decision should not be acted on. */
  readonly notAfterMs: number;
  readonly signers: readonly string[];
  /** `choices` has an option, or null for an abstention, for each item. Empty if the ballots were left out. */
  readonly ballots: readonly { readonly node: string; readonly choices: readonly (string | null)[] }[];
  /** The certificate's bytes in base64. */
  readonly certificate: string;
}

/** Converts a certificate to JSON. The caller has checked it against `configuration`. */
export function certificateDocument(certificate: Certificate, configuration: EpochConfiguration): CertificateDocument {
  const { attestation, proposal: signed, attesters, ballots, memberCount: n } = certificate;
  const { proposal } = signed;
  const nameOf = (member: MemberIndex): string => configuration.members[member]?.nodeId ?? `member ${member}`;
  return {
    format: 'quorate-certificate/1',
    id: signed.id,
    cluster: attestation.cluster,
    epoch: attestation.epoch,
    kind: proposal.kind,
    items: proposal.items.map((item, i) => decidedItem(item, proposal.options, attestation.outcome[i])),
    options: proposal.options,
    minSupport: proposal.minSupport,
    n,
    f: faultTolerance(n),
    quorum: byzantineQuorum(n),
    proposer: nameOf(proposal.proposer),
    notAfterMs: proposal.notAfterMs,
    signers: attesters.map(({ member }) => nameOf(member)),
    ballots: ballots.map(({ ballot: { voter, choices } }) => ({
      node: nameOf(voter),
      choices: [...choices].map((choice) => (choice === abstain ? null : (proposal.options[choice] ?? null))),
    })),
    certificate: encodeCertificate(certificate).toBase64(),
  };
}

/** The end of a vote, as its certificate has it. */
export interface VoteDecision {
  readonly id: string;
  readonly state: 'decided' | 'no_consensus';
  /** The option that won. Without consensus, it is `split` or `expired`. */
  readonly outcome: string;
  /** The votes of a bundle share this object. */
  readonly certificate: CertificateDocument;
}

export function decisionIn(certificate: CertificateDocument, at: number): VoteDecision {
  const item = certificate.items[at];
  if (item === undefined) throw new RangeError(`the certificate has no item ${at}`);
  const id = certificate.items.length === 1 ? certificate.id : `${certificate.id}.${at}`;
  return { id, state: item.result, outcome: item.result === 'decided' ? item.option : item.reason, certificate };
}

/** The fields that differ between a file and the document of its proof, or that only one of them has. */
export function alteredFields(file: Readonly<Record<string, unknown>>, made: CertificateDocument): readonly string[] {
  const fields: Record<string, unknown> = { ...made };
  return [...new Set([...Object.keys(fields), ...Object.keys(file)])].filter((name) => !isSameJson(file[name], fields[name]));
}

/** The order of fields doesn't count, because tools may reorder them. */
function isSameJson(found: unknown, made: unknown): boolean {
  if (Array.isArray(made))
    return Array.isArray(found) && found.length === made.length && made.every((part, at) => isSameJson(found[at], part));
  if (!isRecord(made)) return found === made;
  const fields = Object.keys(made);
  return isRecord(found) && Object.keys(found).length === fields.length && fields.every((field) => isSameJson(found[field], made[field]));
}

/** Literals, because a spread takes several times as long, and each caller of a bundle verifies all its items. */
function decidedItem({ subject, payloadDigest }: Item, options: readonly string[], choice: number | undefined): DecidedItem {
  const option = choice === undefined ? undefined : options[choice];
  if (option !== undefined) return { subject, payloadDigest, result: 'decided', option };
  return { subject, payloadDigest, result: 'no_consensus', reason: choice === split ? 'split' : 'expired' };
}

/**
 * Evidence as JSON. Only the field `evidence` can be proof; all other fields are derived from it for people to read.
 */
export interface EvidenceDocument {
  readonly format: 'quorate-evidence/1';
  readonly cluster: string;
  readonly epoch: number;
  readonly kind: Evidence['kind'];
  /** The Byzantine member. */
  readonly node: string;
  /** The vote in which it contradicted itself. */
  readonly proposal: string;
  readonly detail: string;
  /**
   * True if the member's own signatures prove it to anyone; false if only the node that received the messages can know.
   */
  readonly isTransferable: boolean;
  /** The evidence's bytes in base64. */
  readonly evidence: string;
}

/** `configuration` is that of the accusation's epoch. */
export function evidenceDocument(accusation: Accusation, { cluster, members }: EpochConfiguration): EvidenceDocument {
  const { epoch, evidence } = accusation;
  const { kind, member, proposal } = evidence;
  const isTransferable = kind !== 'equivocation_mac';
  return {
    format: 'quorate-evidence/1',
    cluster,
    epoch,
    kind,
    node: members[member]?.nodeId ?? `member ${member}`,
    proposal,
    detail: kind === 'equivocation_mac' ? evidence.why : 'it signed two that contradict each other',
    isTransferable,
    evidence: encodeAccusation(accusation).toBase64(),
  };
}
