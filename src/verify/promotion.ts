import { isSignedBy, labelledText } from '../crypto/signed-text.ts';

/** Ed25519 keys of persons, written like node ids, and the number of them that a promotion takes: more than half. */
export interface RecoveryKeys {
  readonly keys: readonly string[];
  readonly quorum: number;
}

/** The statement that persons sign: one node of a cluster that lost its majority may found this new cluster. */
export interface PromotionRequest {
  readonly oldCluster: string;
  readonly epoch: number;
  readonly nodeId: string;
  /** The node's client address, to which old members send their clients. */
  readonly http: string;
  /** The end of the node's log. */
  readonly term: number;
  readonly index: number;
  readonly newCluster: string;
  readonly notAfterMs: number;
  /** In base64. Each covers all fields above. */
  readonly signatures: readonly { readonly key: string; readonly signature: string }[];
}

/** A request that was carried out. */
export interface Promotion extends PromotionRequest {
  readonly atMs: number;
  /** The node's signature over the request and `atMs`. Without it, a request that no one used could end a cluster. */
  readonly seal: string;
  /** Client addresses at which the promotion is shown. They are not signed. */
  readonly oldMembers: readonly string[];
}

const fieldsOf = ({ oldCluster, epoch, nodeId, http, term, index, newCluster, notAfterMs }: PromotionRequest): readonly unknown[] => [
  oldCluster,
  epoch,
  nodeId,
  http,
  term,
  index,
  newCluster,
  notAfterMs,
];

/** The bytes that a person signs. */
export const requestBytes = (request: PromotionRequest): Uint8Array => labelledText('quorate/promotion/v1', ...fieldsOf(request));

/** The bytes that the node signs. */
export const sealBytes = (request: PromotionRequest, atMs: number): Uint8Array =>
  labelledText('quorate/promoted/v1', ...fieldsOf(request), atMs);

/** The reason why the signatures don't permit the request. Stops at the first wrong one, to bound the cost. */
export function flawOfSignatures(request: PromotionRequest, recovery: RecoveryKeys | undefined): string | undefined {
  const { signatures, oldCluster } = request;
  if (signatures.length === 0) return `no one signed the promotion from cluster ${oldCluster}`;
  if (recovery === undefined) return `the genesis of cluster ${oldCluster} has no recovery keys`;
  const stranger = signatures.find(({ key }) => !recovery.keys.includes(key));
  if (stranger !== undefined) return `${stranger.key} is not a recovery key of cluster ${oldCluster}`;
  if (new Set(signatures.map(({ key }) => key)).size < signatures.length) return 'a key has signed twice';
  if (signatures.length < recovery.quorum) return `${signatures.length} of the recovery keys signed; ${recovery.quorum} required`;
  const bytes = requestBytes(request);
  const forged = signatures.find(({ key, signature }) => !isSignedBy(key, bytes, signature));
  return forged && `the signature of ${forged.key} is not valid`;
}

/** The reason why the promotion doesn't end this cluster. */
export function flawOfPromotion(promotion: Promotion, clusterId: string, recovery: RecoveryKeys | undefined): string | undefined {
  const { oldCluster, nodeId, atMs, notAfterMs, seal } = promotion;
  if (oldCluster !== clusterId) return `the promotion is from cluster ${oldCluster}, not from ${clusterId}`;
  const flaw = flawOfSignatures(promotion, recovery);
  if (flaw !== undefined) return flaw;
  if (atMs > notAfterMs) return 'the promotion was carried out after its time limit';
  return isSignedBy(nodeId, sealBytes(promotion, atMs), seal) ? undefined : `node ${nodeId} has not confirmed the promotion`;
}
