import { isTaskId } from './ids.ts';

// The vote on one commit. A certificate has only the digest of its payload, so the payload holds nothing that a
// verifier couldn't know. The subject leads judges to the task.

export const changeVoteKind = 'change';

/** A change that fails its check gets no vote. `none`: its worker has no check. */
export const checkResults = ['passed', 'none'] as const;

export interface VotedChange {
  readonly repository: string;
  readonly commit: string;
  readonly check: (typeof checkResults)[number];
}

/** The part of a change's facts that is voted on. */
export function votedChangeOf(
  change: Omit<VotedChange, 'check'> & { readonly check?: { readonly passed: boolean } | undefined },
): VotedChange {
  return { repository: change.repository, commit: change.commit, check: change.check?.passed === true ? 'passed' : 'none' };
}

export const changeVotePayload = ({ repository, commit, check }: VotedChange): string => JSON.stringify({ repository, commit, check });

export const changeVoteSubject = (task: string, commit: string): string => `change:${task}@${commit}`;

/** The parts of such a subject; undefined for any other. */
export function changeInSubject(subject: string): { readonly task: string; readonly commit: string } | undefined {
  const [, task = '', commit = ''] = /^change:(.+)@([\da-f]{40}|[\da-f]{64})$/.exec(subject) ?? [];
  return isTaskId(task) ? { task, commit } : undefined;
}
