import {
  checkLink,
  type EpochLink,
  followChain,
  isGuarded,
  isGuardedByDefault,
  nextConfiguration,
} from '../byzantine/certificates/epoch-chain.ts';
import { genesisConfiguration } from '../byzantine/configuration.ts';
import { decodeConfiguration } from '../byzantine/encoding/encoding.ts';
import { publicKeyOf } from '../byzantine/encoding/peer-id.ts';
import type { EpochConfiguration } from '../byzantine/epoch.ts';
import { nodeHashes, verifySignature } from '../crypto/node.ts';
import { flawOfPromotion, type Promotion, type RecoveryKeys } from './promotion.ts';

/**
 * The content of a cluster's `genesis.json`: the members of epoch 0, and whether changing them requires a certificate.
 */
export interface Founding {
  readonly configuration: EpochConfiguration;
  readonly guardMembership: boolean;
  readonly clusterId: string;
  readonly recovery: RecoveryKeys | undefined;
}

/** @throws RangeError if the text is unusable; the message says why. */
export function foundingOf(genesis: FileText): Founding {
  const value = parse(genesis);
  if (!isRecord(value) || value['version'] !== 1) throw new RangeError('the genesis must be JSON of version 1');
  const { clusterId, members, votes, recovery } = value;
  if (typeof clusterId !== 'string' || !Array.isArray(members)) throw new RangeError('the genesis has no clusterId or no members');
  const configuration = genesisConfiguration(clusterId, members.filter(isVoter).map(idOf));
  const said = isRecord(votes) ? votes['guardMembership'] : undefined;
  const guardMembership = typeof said === 'boolean' ? said : isGuardedByDefault(configuration);
  return { configuration, guardMembership, clusterId, recovery: isRecovery(recovery) ? recovery : undefined };
}

function isRecovery(value: unknown): value is RecoveryKeys {
  if (!isRecord(value) || !Array.isArray(value['keys']) || typeof value['quorum'] !== 'number') return false;
  return value['keys'].every((key) => typeof key === 'string') && value['quorum'] > value['keys'].length / 2;
}

const hasFields = (value: unknown, type: 'string' | 'number', ...fields: readonly string[]): value is Record<string, unknown> =>
  isRecord(value) && fields.every((field) => typeof value[field] === type);

const isPromotion = (value: unknown): value is Promotion =>
  hasFields(value, 'string', 'oldCluster', 'nodeId', 'http', 'newCluster', 'seal') &&
  hasFields(value, 'number', 'epoch', 'term', 'index', 'notAfterMs', 'atMs') &&
  Array.isArray(value['oldMembers']) &&
  Array.isArray(value['signatures']) &&
  value['signatures'].every((each) => hasFields(each, 'string', 'key', 'signature'));

type Followed =
  | { readonly valid: true; readonly founding: Founding; readonly promotions: readonly Promotion[] }
  | { readonly valid: false; readonly detail: string };

/** Follows the promotions in an untrusted genesis from a trusted cluster to the one that it founds. */
export function followPromotions(trusted: Founding, genesis: FileText): Followed {
  const value = genesis.length > maxChainCharacters ? undefined : parse(genesis);
  const all: unknown = isRecord(value) ? (value['promotions'] ?? []) : undefined;
  if (!Array.isArray(all) || !all.every(isPromotion)) return { valid: false, detail: 'it is not a genesis, or a promotion is malformed' };
  const first = all.findIndex(({ oldCluster }) => oldCluster === trusted.clusterId);
  if (first < 0) return { valid: false, detail: `no one signed: it has no promotion from cluster ${trusted.clusterId}` };
  const promotions = all.slice(first);
  let clusterId = trusted.clusterId;
  let founder = '';
  for (const promotion of promotions) {
    // A new cluster keeps the recovery keys.
    const detail = flawOfPromotion(promotion, clusterId, trusted.recovery);
    if (detail !== undefined) return { valid: false, detail };
    clusterId = promotion.newCluster;
    founder = promotion.nodeId;
  }
  const founding = { ...trusted, clusterId, configuration: genesisConfiguration(clusterId, [founder]) };
  if (says(genesis, founding)) return { valid: true, founding, promotions };
  return { valid: false, detail: 'its id, its voters, its recovery keys or its need of certificates differ from what was signed' };
}

function says(genesis: FileText, founding: Founding): boolean {
  const essence = ({ clusterId, configuration, guardMembership, recovery }: Founding): string =>
    JSON.stringify([clusterId, configuration.members.map(({ nodeId }) => nodeId), guardMembership, recovery?.keys, recovery?.quorum]);
  try {
    return essence(foundingOf(genesis)) === essence(founding);
  } catch {
    return false;
  }
}

/** Spares start as learners, so they are not voters. */
const isVoter = (member: unknown): boolean => !isRecord(member) || member['voter'] !== false;

function idOf(member: unknown): string {
  const id = isRecord(member) ? member['nodeId'] : undefined;
  if (typeof id !== 'string') throw new RangeError('a member of the genesis has no nodeId');
  return id;
}

/** The content of a file, read with or without an encoding. */
export type FileText = string | Uint8Array;

export const textOf = (file: FileText): string => (typeof file === 'string' ? file.replace(/^\uFEFF/, '') : new TextDecoder().decode(file));

/** Parses JSON; returns `undefined` if it is invalid. */
export function parse(file: FileText): unknown {
  try {
    return JSON.parse(textOf(file));
  } catch {
    return undefined;
  }
}

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/**
 * The configurations of a chain, by epoch; or the reason why it is invalid. `uncertified` is the last epoch that no
 * certificate proves: 0, that of the genesis, if there is no other.
 */
type Chain =
  | { readonly ok: true; readonly configurations: readonly EpochConfiguration[]; readonly uncertified: number }
  | { readonly ok: false; readonly detail: string };

/** Each change of the members takes a few KiB with its certificate. */
const maxChainCharacters = 64 * 1024 * 1024;

/** The source for the members of epochs after epoch 0. */
export interface KnownEpochs {
  /**
   * A current chain of epochs, from `GET /v1/epoch` of a node that you trust: a liar can leave out the last ones.
   * Without it, only the members in the genesis file are known, and not which have left or joined.
   */
  readonly chain?: FileText;
  /**
   * Accept changes of members without a certificate, which clusters of fewer than 4 members can make. Then the chain
   * must come from a source you trust.
   */
  readonly allowUncertified?: boolean;
  /**
   * The genesis of a cluster that `dr promote` made from this one, from any source. If the recovery keys have signed
   * it, its members count in place of the old ones, and `chain` is its chain.
   */
  readonly promoted?: FileText;
}

/** Returns the configurations of all known epochs. */
export function epochsOf(trusted: Founding, { chain, promoted, allowUncertified = false }: KnownEpochs): Chain {
  const followed = promoted === undefined ? undefined : followPromotions(trusted, promoted);
  if (followed?.valid === false) return { ok: false, detail: `the promoted genesis: ${followed.detail}` };
  const { configuration, guardMembership } = followed?.founding ?? trusted;
  return chain === undefined
    ? { ok: true, configurations: [configuration], uncertified: 0 }
    : readChain(chain, configuration, { guardMembership, allowUncertified });
}

/** Bounds the work that a file with a high epoch causes. A cluster with more renewals needs a chain. */
const maxRenewals = 100;

/**
 * The configuration of an epoch. One that is later than the known ones is taken for a renewal of the last: a lost disk
 * or a late founder begins an epoch with the same members. What they sign there proves as much as before.
 */
export function assumedConfiguration(known: readonly EpochConfiguration[], epoch: number): EpochConfiguration | undefined {
  if (epoch >= known.length + maxRenewals) return undefined;
  let configuration = known[epoch] ?? known.at(-1);
  const voters = configuration?.members.map(({ nodeId }) => nodeId) ?? [];
  while (configuration !== undefined && configuration.epoch < epoch)
    configuration = nextConfiguration({ hashes: nodeHashes, keyOf: publicKeyOf }, configuration, voters);
  return configuration;
}

/**
 * Verifies a chain file, as `GET /v1/epoch` returns it, from the founding members on. A change without a certificate
 * proves nothing. It is accepted only with `allowUncertified`, and only if the genesis doesn't require certificates.
 */
function readChain(
  text: FileText,
  founding: EpochConfiguration,
  rules: { readonly guardMembership: boolean; readonly allowUncertified: boolean },
): Chain {
  const value = text.length > maxChainCharacters ? undefined : parse(text);
  const records: unknown = isRecord(value) ? value['links'] : undefined;
  if (!Array.isArray(records)) return { ok: false, detail: 'it is not a chain of epochs; expected JSON with the field links' };
  const links: EpochLink[] = [];
  for (const record of records) {
    const link = linkOf(record);
    if (link === undefined) return { ok: false, detail: `link ${links.length + 1} is malformed` };
    links.push(link);
  }
  const { guardMembership, allowUncertified } = rules;
  const given = { ...strictRules, guardMembership };
  const followed = followChain(given, founding, links);
  if (!followed.ok) return { ok: false, detail: `epoch ${followed.epoch}: ${followed.detail}` };
  // Where a change needs no certificate, `followChain` doesn't look at one that it has.
  const isCertified = (link: EpochLink, before = founding): boolean =>
    isGuarded(given, before) || (isGuarded(strictRules, before) && checkLink(strictRules, before, link) === undefined);
  const uncertified = 1 + links.findLastIndex((link, epoch) => !isCertified(link, followed.configurations[epoch]));
  if (uncertified > 0 && !allowUncertified) {
    const found = `no certificate proves the members of epoch ${uncertified}; the change did not require one`;
    const next = 'use --allow-uncertified (allowUncertified) only if the chain is from a node that you trust';
    return { ok: false, detail: `${found}. Anybody can make that up, so ${next}` };
  }
  return { ...followed, uncertified };
}

const strictRules = { hashes: nodeHashes, verify: verifySignature, keyOf: publicKeyOf, guardMembership: true };

function linkOf(record: unknown): EpochLink | undefined {
  if (!isRecord(record)) return undefined;
  const { configuration: text, certificate } = record;
  const configuration = typeof text === 'string' ? decodeConfiguration(bytesOf(text)) : undefined;
  if (configuration === undefined || (certificate !== null && typeof certificate !== 'string')) return undefined;
  return { configuration, certificate: certificate === null ? undefined : bytesOf(certificate) };
}

const bytesOf = (base64: string): Uint8Array => new Uint8Array(Buffer.from(base64, 'base64'));
