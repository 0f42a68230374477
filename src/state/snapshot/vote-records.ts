import { digest } from '../../byzantine/digest.ts';
import { taskId } from '../../core/ids.ts';
import { Flaw } from '../field.ts';
import type { VoteAsker, LoggedVote, LoggedVotes } from '../logged-votes.ts';
import { termsField } from '../vote-rules.ts';
import { asText, RecordFields, type SnapshotRecord, type SnapshotValue } from './snapshot-fields.ts';

export function voteRecords({ open, ended }: LoggedVotes): readonly SnapshotRecord[] {
  return [
    ...open.values().map(writeVote),
    ...ended.values().map(({ key, request, id, certificate }) => ['voted', key, request, id, certificate]),
  ];
}

function writeVote({ key, asker, terms, by, proposal }: LoggedVote): SnapshotRecord {
  const { kind, subject, payload, options, minSupport, timeoutMs, validMs } = terms;
  return [
    'vote',
    key,
    writeAsker(asker),
    [kind, subject, payload, options, minSupport ?? null, timeoutMs, validMs ?? null],
    by ?? null,
    proposal === undefined ? null : [proposal.id, proposal.epoch, proposal.signed, proposal.ts, proposal.formerIds],
  ];
}

function writeAsker(asker: VoteAsker): SnapshotValue {
  if (asker.is === 'step') return [asker.is, asker.task, asker.step, asker.fence];
  return asker.is === 'client' ? [asker.is, asker.request] : [asker.is, asker.request, asker.task];
}

export function readVoteRecord(votes: LoggedVotes, kind: 'vote' | 'voted', fields: RecordFields): void {
  if (kind === 'vote') votes.put(readVote(fields));
  else votes.remember({ key: fields.text(), request: fields.text(), id: digest(fields.text()), certificate: fields.text() });
}

function readVote(fields: RecordFields): LoggedVote {
  const key = fields.text();
  const asker = readAsker(new RecordFields(fields.list()));
  const terms = termsField.read(fields.list(), 0);
  if (terms instanceof Flaw) throw new RangeError(`snapshot record "vote": ${terms.detail}`);
  return {
    key,
    asker,
    terms,
    by: fields.maybe(asText),
    proposal: fields.within((each) => ({
      id: digest(each.text()),
      epoch: each.number(),
      signed: each.text(),
      ts: each.number(),
      formerIds: each.texts().map(digest),
    })),
  };
}

function readAsker(fields: RecordFields): VoteAsker {
  const is = fields.word(['client', 'approval', 'step']);
  if (is === 'step') return { is, task: taskId(fields.text()), step: fields.text(), fence: fields.number() };
  return is === 'client' ? { is, request: fields.text() } : { is, request: fields.text(), task: taskId(fields.text()) };
}

/** The record of an open vote for a cluster with other members. They are asked again if a handler waits for it. */
export function voteForNewCluster(record: SnapshotRecord): SnapshotRecord | undefined {
  const vote = readVote(new RecordFields(record.slice(1)));
  return vote.asker.is === 'step' ? writeVote({ ...vote, by: undefined, proposal: undefined }) : undefined;
}
