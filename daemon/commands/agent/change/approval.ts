import { hash } from 'node:crypto';
import { faultTolerance } from '../../../../src/byzantine/quorum.ts';
import { type QuorateClient, QuorateError } from '../../../../src/client/index.ts';
import type { Change } from '../../../../src/contract/change.ts';
import { changeVoteKind, changeVotePayload, changeVoteSubject, votedChangeOf } from '../../../../src/core/change-vote.ts';
import { type Backoff, retryPauseMs } from '../../../../src/core/backoff.ts';
import { dayMs } from '../../../../src/state/bounds.ts';
import { CliError, exitCodes } from '../../../cli/errors.ts';
import type { Run } from '../job-runner.ts';
import { stepOf, unlessPaused } from './run-step.ts';

// `agent run --vote` (docs/decisions/0068-reviews-and-approvals.md).

/** A week is the longest that a vote can be open. The approval lasts as long as the history usually keeps the diff. */
const terms = { kind: changeVoteKind, timeoutMs: 7 * dayMs, validMs: 30 * dayMs };
const afterRefusal: Backoff = { firstMs: 5000, maxMs: 3_600_000 };

/** @throws CliError if the cluster has too few voters; QuorateError if the token lacks a scope. */
export async function checkVoting(client: QuorateClient, signal: AbortSignal): Promise<void> {
  await client.votes.checkRights({ signal });
  const voters = (await client.status({ signal })).members.filter(({ voter }) => voter).length;
  const next = 'add nodes, or leave out --vote and use `quorate task review`';
  if (faultTolerance(voters) === 0) throw new CliError(exitCodes.error, `--vote needs at least 4 voters; this cluster has ${voters}`, next);
}

/**
 * Returns the id of the vote on a change, the same in every run. If the cluster refuses, for example because too many
 * votes are open, the task waits without its slot: its work is done, so it must not fail.
 */
export async function openVote(client: QuorateClient, run: Run, change: Change): Promise<string> {
  const vote = { ...terms, subject: changeVoteSubject(run.task.id, change.commit), payload: changeVotePayload(votedChangeOf(change)) };
  // The same for all tries, because a request without an answer may have opened the vote.
  const idempotencyKey = hash('sha256', JSON.stringify(vote));
  const tryOnce = async (): Promise<string | null> => {
    try {
      const { id } = await client.votes.open(vote, { idempotencyKey, signal: run.ended });
      run.note(`the vote ${id} is open`);
      return id;
    } catch (error) {
      if (!(error instanceof QuorateError) || run.ended.aborted) throw error;
      run.note(`the vote can't be opened yet: ${error.message}`);
      return null;
    }
  };
  for (let tries = 1; ; tries++) {
    const name = `vote-${tries}-${change.commit.slice(0, 12)}`;
    const id = await stepOf(run, name, tryOnce);
    if (id !== null) return id;
    await unlessPaused(run, () => run.context.sleep(`${name}-refused`, retryPauseMs(afterRefusal, tries)));
  }
}
