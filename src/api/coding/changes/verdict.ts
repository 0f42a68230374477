import { approval } from '../../../byzantine/certificates/guard.ts';
import type { ChangeAnswer } from '../../../contract/coding/reviews.ts';
import { changeVoteKind, changeVotePayload, changeVoteSubject, votedChangeOf } from '../../../core/change-vote.ts';
import type { NodeService } from '../../../node/service.ts';
import { certificateDocument } from '../../../verify/document.ts';
import { objectionsOf } from '../../../verify/expectation.ts';
import { digestOfFile } from '../../past/read-file.ts';
import type { FoundChange } from './find-change.ts';

type Judged = Pick<FoundChange, 'task' | 'facts' | 'reviews'>;
type VoteReader = Pick<NodeService, 'votes' | 'logTs'>;

/** A decided vote comes first, because no review takes back its certificate. No review stands in for a vote. */
export function verdictOf(node: VoteReader, found: Judged): ChangeAnswer['verdict'] {
  const { task, facts, reviews } = found;
  const reviewed = reviews.at(-1)?.verdict;
  if (facts.vote === undefined) return reviewed ?? 'unreviewed';
  const objected = reviewed === 'approved' ? undefined : reviewed;
  const vote = node.votes?.view(facts.vote);
  if (vote?.subject !== changeVoteSubject(task.id, facts.commit)) return objected ?? 'unknown';
  if (vote.state !== 'decided') return objected ?? (vote.state === 'open' ? 'voting' : 'no_consensus');
  if (vote.outcome !== approval) return 'rejected';
  return voteObjectionTo(node, found) === undefined ? 'approved' : (objected ?? 'unknown');
}

/**
 * Says why `quorate vote verify --approves` would refuse the certificate of an approving vote. The holder of a task
 * names the vote, and may have opened it with any kind, payload and validity.
 */
export function voteObjectionTo(node: VoteReader, { task, facts }: Judged): string | undefined {
  const { votes } = node;
  const vote = facts.vote === undefined ? undefined : votes?.view(facts.vote);
  if (votes === undefined || vote?.certificate === undefined || vote.outcome !== approval) return undefined;
  if (vote.f === 0) return `its ${vote.n} members tolerate no liar`;
  const expected = {
    kind: changeVoteKind,
    subject: changeVoteSubject(task.id, facts.commit),
    payloadDigest: digestOfFile(new TextEncoder().encode(changeVotePayload(votedChangeOf(facts)))),
    option: approval,
    nowMs: node.logTs(),
  };
  const document = certificateDocument(vote.certificate, votes.configurationOf(vote.certificate.attestation.epoch));
  return objectionsOf(document, expected, votes.configuration.epoch)[0]?.detail;
}
