import type { JoinRight } from '../members.ts';
import { scopes, type Token } from '../tokens.ts';
import { asNumber, asText, type RecordFields, type SnapshotRecord, trimmed } from './snapshot-fields.ts';

export const writeToken = ({
  id,
  hash,
  scopes: may,
  agents,
  swarm,
  keys,
  endTs,
  creator,
  index,
  machine,
  madeOn,
}: Token): SnapshotRecord => {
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
    ...trimmed([machine ?? null, madeOn ?? null]),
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
  ...fields.maybe(() => ({ madeOn: fields.text() })),
});

export function writeJoinRight(hash: string, { endTs, madeOn, holder }: JoinRight): SnapshotRecord {
  return ['token', hash, endTs, ...trimmed([madeOn ?? null, holder ?? null])];
}

export const readJoinRight = (fields: RecordFields): JoinRight => ({
  endTs: fields.number(),
  madeOn: fields.maybe(asText),
  holder: fields.maybe(asText),
});
