import { encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { approval, type GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import { label } from '../../src/byzantine/encoding/bytes.ts';
import type { VoteRequest, VoteView } from '../../src/voting/vote-views.ts';
import type { Machine } from '../world/machine.ts';
import type { DeciderPorts } from './decider-ports.ts';

/** The certificate of a vote on an action, whatever its outcome. */
export interface Certified {
  readonly id: string;
  readonly action: GuardedAction;
  readonly bytes: Uint8Array;
}

const capabilities = ['deployment-approve', 'secret-unlock', 'evict'].map((kind) => `opinion:${kind}`);

/** Every second vote on a deployment, by the first digit of its id. */
const isSlow = ({ id, kind }: Pick<VoteView, 'id' | 'kind'>): boolean => kind === 'deployment-approve' && id < '8';

export const requestOf = ({ kind, subject, payload }: GuardedAction, timeoutMs: number): VoteRequest => ({
  kind,
  subject,
  payload: label(payload),
  options: [approval, 'reject'],
  minSupport: undefined,
  timeoutMs,
  validMs: 86_400_000,
});

/** Opens a vote at a node. Calls `done` with its certificate, unless the node ends before or the vote becomes void. */
export function openVote(
  { random, voteChecker }: DeciderPorts,
  node: Machine,
  action: GuardedAction,
  done: (vote: Certified) => void,
): void {
  const follow = (first: string): void => {
    const { id = first, state, certificate } = node.votes?.view(first) ?? {};
    if (state === 'open') node.votes?.onCertified(id, () => follow(first));
    if (certificate === undefined || node.votes === undefined) return;
    voteChecker.checkCertificate(node.id, node.votes, certificate);
    done({ id, action, bytes: encodeCertificate(certificate) });
  };
  node.votes?.open(requestOf(action, 300 + random.below(3000)), undefined, (answer) => {
    if (answer.ok) follow(answer.value.id);
  });
}

/**
 * Runs an agent at each node that casts its ballots, most of them approvals. It draws each choice when it is asked, so
 * a node that forgets its ballot may cast another. Slow votes are left to a person, who comes at any moment, also after
 * the time to vote.
 */
export function castBallots(ports: DeciderPorts): void {
  const { queue, random, voteChecker } = ports;
  for (const { id, votes } of ports.running()) {
    if (votes === undefined) continue;
    voteChecker.checkEvidence(id, votes);
    voteChecker.checkLastChange(id, votes);
    const cast = (vote: VoteView | undefined): void => {
      if (vote === undefined) return;
      let isRefused = false;
      votes.cast(vote.id, random.below(8) === 0 ? 'reject' : approval, ({ ok }) => void (isRefused = !ok));
      if (!isRefused) voteChecker.ballotsInTime.onTaken(id, vote);
    };
    for (const question of votes.questionsFor(capabilities)) if (!isSlow(question) && random.below(2) === 0) cast(votes.view(question.id));
    if (random.below(8) === 0) for (const vote of votes.list(votes.counters.open)) if (isSlow(vote) && random.below(3) === 0) cast(vote);
  }
  queue.after(random.below(100_000), () => castBallots(ports));
}

/** A certificate as a change of the members carries it. */
export const contextOf = (certificate: Uint8Array): string => certificate.toBase64();
