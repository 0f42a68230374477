import { scopes, type Token } from '../tokens.ts';
import { asNumber, asText, type RecordFields, type SnapshotRecord } from './snapshot-fields.ts';

export const writeToken = ({ id, hash, scopes: may, agents, swarm, keys, endTs, creator, index }: Token): SnapshotRecord => {
  return ['access', id, hash, may, agents ?? null, swarm ?? null, keys ?? null, endTs ?? null, creator ?? null, index];
};

export const readToken = (fields: RecordFields): Token => ({
  id: fields.text(),
  hash: fields.text(),
  scopes: fields.words(scopes),
  agents: fields.maybe(asText),
  swarm: fields.maybe(asText),
  keys: fields.maybe(asText),
  endTs: fields.maybe(asNumber),
  creator: fields.maybe(asText),
  index: fields.number(),
});
