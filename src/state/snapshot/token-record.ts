import { scopes, type Token } from '../tokens.ts';
import { asNumber, asText, type RecordFields, type SnapshotRecord, trimmed } from './snapshot-fields.ts';

export const writeToken = ({ id, hash, scopes: may, agents, swarm, keys, endTs, creator, index, machine }: Token): SnapshotRecord => {
  return [
    'access',
    id,
    hash,
    may,
    agents ?? null,
    swarm ?? null,
    keys ?? null,
    endTs ?? null,
    creator ?? null,
    index,
    ...trimmed([machine ?? null]),
  ];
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
  ...fields.maybe(() => ({ machine: fields.text() })),
});
