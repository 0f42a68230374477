import { isProven } from '../byzantine/certificates/evidence-check.ts';
import { decodeAccusation } from '../byzantine/channel/evidence-encoding.ts';
import { nodeHashes, verifySignature } from '../crypto/node.ts';
import { evidenceDocument, type EvidenceDocument } from './document.ts';
import { assumedConfiguration, epochsOf, type FileText, foundingOf, isRecord, type KnownEpochs, parse } from './chain.ts';

/** `document` is rebuilt from the evidence's bytes; the file's other fields are ignored. */
export type EvidenceVerdict =
  | { readonly proven: true; readonly document: EvidenceDocument }
  | {
      readonly proven: false;
      readonly reason: 'malformed' | 'not_transferable' | 'bad_chain' | 'wrong_epoch' | 'not_proven';
      readonly detail: string;
    };

/** Enough for the largest evidence in base64, with the fields for people. */
const maxFileCharacters = 65_536;

/**
 * Checks whether an evidence file proves that a member is Byzantine. It needs only the cluster's genesis file and, for
 * members of later epochs, the chain of epochs.
 *
 * @param evidence The content of the file: one item of `GET /v1/votes/evidence`.
 * @param genesis The content of the cluster's `genesis.json`, from a source you trust.
 * @param known The source for the members of later epochs.
 * @throws RangeError if the genesis is unusable.
 */
export function verifyEvidence(evidence: FileText, genesis: FileText, known: KnownEpochs = {}): EvidenceVerdict {
  const founding = foundingOf(genesis);
  const file = evidence.length > maxFileCharacters ? undefined : parse(evidence);
  const encoded = isRecord(file) ? file['evidence'] : undefined;
  const decoded = typeof encoded === 'string' ? decodeAccusation(new Uint8Array(Buffer.from(encoded, 'base64'))) : undefined;
  if (decoded === undefined) return unproven('malformed', 'it is not an evidence file; expected JSON with the field evidence');
  if (decoded.evidence.kind === 'equivocation_mac')
    return unproven('not_transferable', 'only the node that received both statements can verify them');
  const chain = epochsOf(founding, known);
  if (!chain.ok) return unproven('bad_chain', `the chain of epochs is invalid: ${chain.detail}`);
  const configuration = assumedConfiguration(chain.configurations, decoded.epoch);
  if (configuration !== undefined && isProven(decoded.evidence, { hashes: nodeHashes, verify: verifySignature, configuration }))
    return { proven: true, document: evidenceDocument(decoded, configuration) };
  return decoded.epoch < chain.configurations.length
    ? unproven('not_proven', 'a signature is invalid, or the two signed statements do not contradict each other')
    : unproven('wrong_epoch', `the members of epoch ${decoded.epoch} are unknown; add a chain of epochs`);
}

const unproven = (reason: Extract<EvidenceVerdict, { readonly proven: false }>['reason'], detail: string): EvidenceVerdict => ({
  proven: false,
  reason,
  detail,
});
