import { endOfVote } from '../../byzantine/certificates/guard.ts';
import { decodeSignedProposal, encodeSignedProposal } from '../../byzantine/encoding/encoding.ts';
import type { ProposalId, SignedProposal } from '../../byzantine/proposal.ts';
import { byzantineQuorum, faultTolerance } from '../../byzantine/quorum.ts';
import type { Clock } from '../../core/time.ts';
import { nodeHashes } from '../../crypto/node.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Command } from '../../state/commands.ts';
import type { LoggedProposal, LoggedVote } from '../../state/logged-votes.ts';
import { isAwaited, isProposed } from '../../state/vote-rules.ts';
import { type CommittedVote, loggedBytes, maxVotesInAgreement } from '../../voting/logged-proposals.ts';
import type { Voting } from '../../voting/voting.ts';

/** A pass over the votes takes about a microsecond for each, and looks at the waits of their tasks. */
const pauseMsPerVote = 0.1;
/** The pause before the next try, and how long a follower leaves a certificate to the leader. */
const retryMs = 1000;
/** Requests to the log at a time. The leader checks the signatures of each certificate. */
const maxInFlight = 64;

/** A vote by policy that takes longer lacks the ballot of a member that is down, and holds up no others. */
const policyPatienceMs = 60_000;

interface DriverParts {
  readonly replica: Pick<Replica, 'id' | 'state' | 'requests' | 'isServing'>;
  readonly voting: () => Voting | undefined;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/**
 * Moves logged votes between the log and this node's votes (docs/decisions/0115-votes-in-the-log.md). Every voter takes
 * part in the committed proposals, and brings their certificates into the log. The leader signs the missing proposals.
 *
 * It acts only on what the state shows, and `apply` ignores repeats. So it needs no memory across a crash.
 */
export class LoggedVoteDriver {
  readonly #parts: DriverParts;
  /** By key: the earliest time of this node's next request about the vote. Infinite while one is in flight. */
  readonly #nextTryMs = new Map<string, number>();
  #inFlight = 0;
  #passMs = -Infinity;
  #soughtMs = -Infinity;

  constructor(parts: DriverParts) {
    this.#parts = parts;
  }

  get needsTicks(): boolean {
    return this.#parts.replica.state.votes.open.size > 0;
  }

  tick(): void {
    const { replica, clock } = this.#parts;
    const { votes } = replica.state;
    const voting = this.#parts.voting();
    if (voting === undefined || (votes.open.size + this.#nextTryMs.size === 0 && !voting.hasLogged)) return;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#passMs + pauseMsPerVote * votes.open.size) return;
    this.#passMs = nowMs;
    for (const key of this.#nextTryMs.keys()) if (!votes.open.has(key)) this.#nextTryMs.delete(key);
    // A node's votes may be in the next epoch before its state is.
    if (voting.configuration.epoch !== replica.state.epochs.current) return;
    if (replica.isServing) this.#propose(voting);
    voting.loggedProposals((loggedProposals) => {
      loggedProposals.follow(this.#undecided(votes.open.values(), voting));
      if (nowMs < this.#soughtMs + retryMs) return;
      this.#soughtMs = nowMs;
      loggedProposals.seekEnded((id) => votes.withId(id) !== undefined);
    });
  }

  /** Makes the vote with this key known to this node's votes at once. Returns its id. */
  show(key: string, voting: Voting): ProposalId | undefined {
    const { votes } = this.#parts.replica.state;
    const open = votes.open.get(key);
    const ended = votes.ended.get(key);
    voting.loggedProposals((loggedProposals) => {
      if (open !== undefined) loggedProposals.follow(this.#undecided([open], voting));
      if (ended !== undefined) loggedProposals.takeCertificate(ended.id, loggedBytes(ended.certificate));
    });
    return (open?.proposal ?? ended)?.id;
  }

  /** Signs the proposals that this epoch lacks. A vote by policy waits until few older ones are left. */
  #propose(voting: Voting): void {
    const { state, requests } = this.#parts.replica;
    const { logTs } = requests;
    let byPolicy = 0;
    for (const vote of state.votes.open.values()) {
      const { key, terms, proposal } = vote;
      const isStuck = proposal !== undefined && isProposed(state, vote) && proposal.ts + policyPatienceMs < logTs;
      if (!isStuck && voting.passesByPolicy(terms) && byPolicy++ >= maxVotesInAgreement) continue;
      if (isProposed(state, vote) || !this.#mayTry(key)) continue;
      const command = isAwaited(state, vote) ? commandToPropose(vote, voting) : ({ op: 'DropVote', key } as const);
      if (command !== undefined) requests.submit(command, undefined, undefined, this.#begin(key));
    }
  }

  /** Reports the certificates that this node has of these votes. Returns the others that have their proposals. */
  #undecided(votes: Iterable<LoggedVote>, voting: Voting): readonly CommittedVote[] {
    const { state, requests } = this.#parts.replica;
    const { logTs } = requests;
    return [...votes].flatMap((vote) => {
      const { key, asker, terms, proposal } = vote;
      if (proposal === undefined || !isProposed(state, vote)) return [];
      const certificate = voting.certificateOf(proposal.id);
      if (certificate !== undefined) {
        this.#report(key, certificate);
        return [];
      }
      // A handler's vote ends by the log's time, like its other waits.
      const leftMs = asker.is === 'step' ? proposal.ts + terms.timeoutMs - logTs : Infinity;
      const step = asker.is === 'step' ? { task: asker.task, step: asker.step } : undefined;
      return { ...proposal, payload: terms.payload, asker: step, leftMs: isAwaited(state, vote) ? leftMs : 0 };
    });
  }

  #report(key: string, certificate: Uint8Array): void {
    const { replica, clock } = this.#parts;
    if (!replica.isServing) this.#nextTryMs.getOrInsert(key, clock.monotonicMs() + retryMs);
    if (this.#mayTry(key)) replica.requests.ask({ kind: 'enact', action: endOfVote, certificate }, undefined, this.#begin(key));
  }

  #mayTry(key: string): boolean {
    return this.#inFlight < maxInFlight && this.#parts.clock.monotonicMs() >= (this.#nextTryMs.get(key) ?? -Infinity);
  }

  /** Counts a request. Returns the function for its answer. */
  #begin(key: string): (answer: { readonly ok: boolean }) => void {
    this.#inFlight++;
    this.#nextTryMs.set(key, Infinity);
    return ({ ok }) => {
      this.#inFlight--;
      if (ok) this.#nextTryMs.delete(key);
      else this.#nextTryMs.set(key, this.#parts.clock.monotonicMs() + retryMs);
    };
  }
}

/** Undefined while the cluster has too few voters. */
function commandToPropose({ key, terms, proposal }: LoggedVote, voting: Voting): Command | undefined {
  const n = voting.configuration.members.length;
  if (faultTolerance(n) === 0) return undefined;
  const before = proposal && decodeSignedProposal(nodeHashes, loggedBytes(proposal.signed))?.proposal;
  // The members may have changed since the handler has asked.
  const minSupport = Math.min(n, Math.max(byzantineQuorum(n), terms.minSupport ?? 0));
  const signed = voting.sign({ ...terms, minSupport, payload: new TextEncoder().encode(terms.payload) }, before);
  return 'code' in signed ? undefined : { op: 'ProposeVote', key, proposal: forLog(signed) };
}

export const forLog = (signed: SignedProposal): Pick<LoggedProposal, 'id' | 'epoch' | 'signed'> => ({
  id: signed.id,
  epoch: signed.proposal.epoch,
  signed: encodeSignedProposal(signed).toBase64(),
});
