import { type NotifierSetup, receiverKinds } from '../notifier.ts';
import { asNumber, asText, type RecordFields, type SnapshotRecord } from './snapshot-fields.ts';

export const writeNotifier = (setup: NotifierSetup): SnapshotRecord => [
  'notifier',
  setup.kind,
  setup.url,
  setup.secret ?? null,
  setup.stalledAfterMs,
  setup.index,
  setup.sinceTs,
  setup.owesTest,
  setup.deliveredTs ?? null,
  setup.failure ?? null,
];

export const readNotifier = (fields: RecordFields): NotifierSetup => ({
  kind: fields.word(receiverKinds),
  url: fields.text(),
  secret: fields.maybe(asText),
  stalledAfterMs: fields.number(),
  index: fields.number(),
  sinceTs: fields.number(),
  owesTest: fields.boolean(),
  deliveredTs: fields.maybe(asNumber),
  failure: fields.maybe(asText),
});
