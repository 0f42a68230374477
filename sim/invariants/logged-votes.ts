import { decodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { approval, endOfVote } from '../../src/byzantine/certificates/guard.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import type { Entry } from '../../src/raft/messages.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { LoggedVote } from '../../src/state/logged-votes.ts';
import type { CommandResult } from '../../src/state/results.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { logbookOf } from '../../src/tasks/task.ts';
import { decodeGuarded } from '../../src/wire/guarded.ts';
import { hold } from '../violation.ts';
import { type AppliedCommand, type Invariant, isRealState, type NodeView } from './invariant.ts';

interface Proposed {
  readonly vote: LoggedVote;
  /** Equal for two votes on the same question in one epoch. */
  readonly question: string;
}

/**
 * The votes that go through the log (docs/decisions/0115-votes-in-the-log.md).
 * - `one-vote-per-question`: in an epoch, the members begin at most one vote on a question.
 * - `decided-votes-take-effect`: the entry with a vote's certificate ends its wait with its outcome, or approves its
 *   task. `endLoggedVotes` checks that this entry comes.
 */
export class LoggedVotesHold implements Invariant {
  readonly name = '';
  /** By the id of the proposal. */
  readonly #proposed = new Map<string, Proposed>();
  /** By question: the vote that a member has begun. */
  readonly #begun = new Map<string, string>();

  onCommand({ replica: { state } }: NodeView, { command: { command }, isFirst }: AppliedCommand): void {
    if (!isFirst || !isRealState(state) || (command.op !== 'OpenVote' && command.op !== 'ProposeVote')) return;
    const vote = state.votes.withId(command.proposal.id);
    if (vote !== undefined)
      this.#proposed.set(command.proposal.id, { vote, question: `${questionOf(vote, state)} in epoch ${command.proposal.epoch}` });
  }

  onProcess({ id: node, events }: Replica): void {
    events.subscribe((batch) => {
      for (const event of batch) {
        const question = event.kind === 'vote' ? this.#proposed.get(event.proposal)?.question : undefined;
        if (event.kind !== 'vote' || question === undefined) continue;
        const first = this.#begun.getOrInsert(question, event.proposal);
        hold(
          first === event.proposal,
          'one-vote-per-question',
          () => `${node} has vote ${event.proposal} on ${question}, which has vote ${first}`,
        );
      }
    });
  }

  onGuarded({ id: node, replica: { state } }: NodeView, { data }: Entry, result: CommandResult): void {
    const entry = decodeGuarded(data);
    const certificate = entry?.kind === endOfVote.kind ? decodeCertificate(nodeHashes, entry.certificate) : undefined;
    const vote = certificate && this.#proposed.get(certificate.proposal.id)?.vote;
    if (!result.ok || certificate === undefined || vote === undefined || vote.asker.is === 'client' || !isRealState(state)) return;
    const { id, proposal } = certificate.proposal;
    const option = proposal.options[certificate.attestation.outcome[0] ?? -1];
    const { asker, terms } = vote;
    const task = state.tasks.get(asker.task);
    const check = (holds: boolean, what: string): void =>
      hold(holds, 'decided-votes-take-effect', () => `${node} has applied the certificate of vote ${id}, and task ${asker.task} ${what}`);
    if (asker.is === 'approval' && option !== approval)
      check(state.decisions.get(id, terms.subject) === undefined, 'is approved without an approval');
    else if (asker.is === 'approval')
      check(task?.state !== 'blocked' || !terms.payload.endsWith(`:${task.extras?.asked?.index}}`), 'still waits for it');
    else if (task !== undefined) {
      const { steps, waits } = logbookOf(task);
      const isOwn = ({ name, fence }: { readonly name: string; readonly fence: number }): boolean =>
        name === asker.step && fence === asker.fence;
      check(!waits.some(isOwn), 'still waits for it');
      const { value } = steps.find(isOwn) ?? {};
      const wanted = option === undefined ? '"state":"no_consensus"' : `"state":"decided","outcome":${JSON.stringify(option)}`;
      check(value?.startsWith(`{"id":"${id}",${wanted}`) !== false, 'has another outcome');
    }
  }
}

/** A task that has ended asks again after a retry, and a new request asks again for an approval that was not given. */
function questionOf({ key, asker }: LoggedVote, { tasks }: ClusterState): string {
  if (asker.is === 'client') return `the key ${key}`;
  if (asker.is === 'approval') return `the request ${asker.request} for ${key}`;
  const task = tasks.get(asker.task);
  const run = task && [task.extras?.retriedIndex ?? task.createdIndex, logbookOf(task).rewinds].join('.');
  return `step ${asker.step} of task ${asker.task} (${run})`;
}
