import { nodeId } from '../../core/ids.ts';
import type { SealedShare, SplitShare } from '../../crypto/sealed-records.ts';
import { isPlain, type SealedSecret, type Secret, type Secrets, type StoredSealKey, type TakenShare } from '../secrets.ts';
import { asNumber, type RecordFields, type SnapshotRecord } from './snapshot-fields.ts';

/** Records of sealed secrets, which only the cluster's members can open. */
export const sealedKinds = ['sealed', 'split', 'taken'] as const;
type SecretKind = (typeof sealedKinds)[number] | 'secret' | 'sealkey';

export function* writeSecrets(secrets: Iterable<Secret>, keys: Iterable<StoredSealKey>): Generator<SnapshotRecord> {
  for (const secret of secrets) yield* writeSecret(secret);
  for (const { node, generation, key, signature, sinceTs } of keys)
    yield ['sealkey', node, generation, key, signature, ...(sinceTs > 0 ? [sinceTs] : [])];
}

export function readSecret(secrets: Secrets, kind: SecretKind, fields: RecordFields): void {
  switch (kind) {
    case 'secret':
      return secrets.put({
        name: fields.text(),
        value: fields.text(),
        version: fields.number(),
        unlockedUntilTs: fields.maybe((each) => each.number()),
      });
    case 'sealed':
      return secrets.put(readSealed(fields));
    case 'split':
      return secrets.addTo(fields.text(), { splits: [readSplit(fields)] });
    case 'taken':
      return secrets.addTo(fields.text(), { taken: [readTaken(fields)] });
    case 'sealkey':
      return secrets.putKey({
        node: nodeId(fields.text()),
        generation: fields.number(),
        key: fields.text(),
        signature: fields.text(),
        sinceTs: fields.maybe(asNumber) ?? 0,
      });
  }
}

function* writeSecret(secret: Secret): Generator<SnapshotRecord> {
  const { name, version } = secret;
  if (isPlain(secret)) return yield ['secret', name, secret.value, version, secret.unlockedUntilTs ?? null];
  const { commits, ciphertext, shares } = secret.value;
  const openings = secret.openings.map((one) => [one.proposal, one.to, one.untilTs, one.shares.map(({ node, sealed }) => [node, sealed])]);
  yield ['sealed', name, version, secret.after, commits, ciphertext, writeShares(shares), openings];
  for (const split of secret.splits) yield ['split', name, split.node, split.commits, writeShares(split.shares)];
  for (const { node, from, commits: of, sealed } of secret.taken) yield ['taken', name, node, from, of, sealed];
}

const writeShares = (shares: readonly SealedShare[]): SnapshotRecord =>
  shares.map(({ node, generation, sealed }) => [node, generation, sealed]);

const readShares = (fields: RecordFields): readonly SealedShare[] =>
  fields.each((one) => ({ node: nodeId(one.text()), generation: one.number(), sealed: one.text() }));

const readSealed = (fields: RecordFields): SealedSecret => ({
  name: fields.text(),
  version: fields.number(),
  after: fields.number(),
  value: { commits: fields.texts(), ciphertext: fields.text(), shares: readShares(fields) },
  openings: fields.each((one) => ({
    proposal: one.text(),
    to: one.text(),
    untilTs: one.number(),
    shares: one.each((share) => ({ node: nodeId(share.text()), sealed: share.text() })),
  })),
  splits: [],
  taken: [],
});

const readSplit = (fields: RecordFields): SplitShare => ({
  node: nodeId(fields.text()),
  commits: fields.texts(),
  shares: readShares(fields),
});

const readTaken = (fields: RecordFields): TakenShare => ({
  node: nodeId(fields.text()),
  from: fields.texts(),
  commits: fields.texts(),
  sealed: fields.text(),
});
