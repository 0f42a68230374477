import type { AgentId, LogIndex, TaskId } from '../core/ids.ts';
import { rowGroupOf } from './rows.ts';
import type { StoredTask } from './stored-task.ts';
import type { Amounts } from './task.ts';

/** The number of a record. The state counts them from 0, so each has the same number on all nodes. */
export type RecordPosition = number;

/** The fields that all records have. */
export interface RecordStamp {
  readonly position: RecordPosition;
  /** The log's time. It never falls as positions rise. */
  readonly ts: number;
  readonly id: TaskId;
  /** Tells apart the tasks that have had this id. */
  readonly createdIndex: LogIndex;
  readonly queue: string;
}

/** An attempt that has ended, at its record's time. */
export interface PastAttempt {
  /** From 1. It repeats after a retry by hand, and after an attempt that didn't count. */
  readonly attempt: number;
  readonly fence: number;
  readonly agent: AgentId;
  readonly startedTs: number;
  readonly reason: string;
  readonly error: string | undefined;
  readonly stack: string | undefined;
  readonly usage: Amounts | undefined;
}

/** A part of an attempt's output or file. `offset` is the number of bytes before it. */
interface Piece {
  readonly fence: number;
  readonly offset: number;
  /** The number of its bytes, which a summary has without them. */
  readonly length: number;
  readonly bytes: Uint8Array;
}

/** The verdicts that a person can give. */
export const judgements = ['approved', 'rejected', 'changes_requested'] as const;

/** A person's verdict on the commit with which a task has ended. */
interface Review {
  readonly commit: string;
  readonly verdict: (typeof judgements)[number];
  readonly who: string | undefined;
  readonly token: string | undefined;
  /** The task that is to make the requested changes. */
  readonly revision: string | undefined;
  /** A summary lacks it. */
  readonly reason: string | undefined;
}

/** A failed task stays in the history as it ended. A copy has taken its place, or else a person has dismissed it. */
interface Settlement {
  readonly copy: string | undefined;
}

export type RecordContent =
  /** The task as it ended, with its last attempt. The history keeps no `digest`. */
  | { readonly kind: 'end'; readonly task: StoredTask }
  /** An attempt after which the task went on. */
  | ({ readonly kind: 'attempt' } & PastAttempt)
  | ({ readonly kind: 'output' } & Piece)
  /** The last piece of a file has its hash. */
  | ({ readonly kind: 'file'; readonly name: string; readonly sha256: string | undefined } & Piece)
  /** The end at this time no longer counts: the task was revived, or else `settled`. `group`: its `rowGroupOf`. */
  | { readonly kind: 'retried'; readonly endedTs: number; readonly group: string | undefined; readonly settled?: Settlement }
  | ({ readonly kind: 'review' } & Review)
  /** How far a landing has come with this commit of the task. `note` is JSON. */
  | { readonly kind: 'landing'; readonly commit: string; readonly note: string }
  /** The dead task was deleted. */
  | { readonly kind: 'dropped' };

/**
 * Something that has happened to a task. `apply` writes records and never reads one, and none ever changes.
 *
 * A *summary* is a record without its large parts: it has an empty payload and empty bytes, neither result nor stack,
 * and only the beginning of an error.
 */
export type HistoryRecord = RecordStamp & RecordContent;

export type RecordOf<Kind extends HistoryRecord['kind']> = Extract<HistoryRecord, { readonly kind: Kind }>;

/** Characters of an error in a summary. */
const summaryErrorLength = 200;

/** The beginning of an error, without half a character at its end. */
export const shortError = (error: string | undefined): string | undefined =>
  error?.slice(0, summaryErrorLength).replace(/[\uD800-\uDBFF]$/, '');

/** Reasons with which an attempt brings an error. After any other, the task's error is that of an earlier one. */
export const bringsError = (reason: string | undefined): boolean =>
  reason === 'failed' || reason === 'attempts_exhausted' || reason === 'not_retryable';

/** The attempt that a record ends, if any. */
export function attemptIn(record: HistoryRecord): PastAttempt | undefined {
  if (record.kind !== 'end') return record.kind === 'attempt' ? record : undefined;
  const { attempt, fence, agent, assignedTs: startedTs, state, history, extras } = record.task;
  if (agent === undefined || startedTs === undefined) return undefined;
  const reason = history.at(-1)?.reason ?? state;
  const [error, stack] = bringsError(reason) ? [record.task.error, extras?.stack] : [];
  return { attempt, fence, agent, startedTs, reason, error, stack, usage: extras?.usage?.amounts };
}

/** The group of the ends of the tasks that ran after this one. */
export const successorsGroup = (id: string): string => `after/${id}`;

/** The group of the records that hand in a change, review it or land it. */
export const changesGroup = 'changes/';

/** The file by which a task hands in a change. */
export const changeFactsFile = 'change.json';

/** The keys besides its id under which the history finds a record. None is an id, or has a tab or a line break. */
export function groupsOfRecord(record: HistoryRecord): readonly string[] {
  if (record.kind === 'retried' && record.group !== undefined) return [record.group];
  if (record.kind === 'review' || record.kind === 'landing' || (record.kind === 'file' && record.name === changeFactsFile))
    return [changesGroup];
  if (record.kind !== 'end' || record.task.extras === undefined) return noGroups;
  const groups = record.task.extras.after?.map(successorsGroup) ?? noGroups;
  const ofRow = rowGroupOf(record.task);
  return ofRow === undefined ? groups : [...groups, ofRow];
}

const noGroups: readonly string[] = [];
