import { hash } from 'node:crypto';
import { faultTolerance } from '../../byzantine/quorum.ts';
import { type QuorateClient, QuorateError } from '../../client/index.ts';
import type { Change } from '../../contract/coding/change.ts';
import { type Backoff, retryPauseMs } from '../../core/backoff.ts';
import { changeVoteKind, changeVotePayload, changeVoteSubject, votedChangeOf } from '../../core/change-vote.ts';
import { dayMs } from '../../core/time.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { SetupError } from '../../process/setup-error.ts';
import { stepOf, unlessPaused } from './run-step.ts';

// `agent run --vote` (docs/decisions/0068-reviews-and-approvals.md).

/** A week is the longest that a vote can be open. The approval lasts as long as the history usually keeps the diff. */
const terms = { kind: changeVoteKind, timeoutMs: 7 * dayMs, validMs: 30 * dayMs };
const afterRefusal: Backoff = { firstMs: 5000, maxMs: 3_600_000 };

/** @throws SetupError if the cluster has too few voters; QuorateError if the token lacks a scope. */
export async function checkVoting(client: QuorateClient, signal: AbortSignal): Promise<void> {
  await client.votes.checkRights({ signal });
  const { members } = await client.status({ signal });
  const voters = members.filter(({ voter }) => voter).length;
  const learner = members.find(({ voter }) => !voter);
  const more = voters === 3 && learner !== undefined ? `run \`quorate member promote ${learner.name}\`` : 'add nodes';
  const next = `${more}, or leave out --vote and use \`quorate task review\``;
  if (faultTolerance(voters) === 0) throw new SetupError(`--vote needs at least 4 voters; this cluster has ${voters}`, next);
}

/**
 * Returns the id of the vote on a change, the same in every run. If the cluster refuses, for example because too many
 * votes are open, the task waits without its slot: its work is done, so it must not fail.
 */
export async function openVote(execution: Execution, change: Change): Promise<string> {
  const vote = {
    ...terms,
    subject: changeVoteSubject(execution.task.id, change.commit),
    payload: changeVotePayload(votedChangeOf(change)),
  };
  // The same for all tries, because a request without an answer may have opened the vote.
  const idempotencyKey = hash('sha256', JSON.stringify(vote));
  const tryOnce = async (): Promise<string | null> => {
    try {
      const { id } = await execution.host.client.votes.open(vote, { idempotencyKey, signal: execution.ended });
      execution.note(`the vote ${id} is open`);
      return id;
    } catch (error) {
      if (!(error instanceof QuorateError) || execution.ended.aborted) throw error;
      execution.note(`the vote can't be opened yet: ${error.message}`);
      return null;
    }
  };
  for (let tries = 1; ; tries++) {
    const name = `vote-${tries}-${change.commit.slice(0, 12)}`;
    const id = await stepOf(execution, name, tryOnce);
    if (id !== null) return id;
    await unlessPaused(execution, () => execution.context.sleep(`${name}-refused`, retryPauseMs(afterRefusal, tries)));
  }
}
