import { invalidField } from '../byzantine/certificates/proposal-validity.ts';
import { decodeSignedProposal } from '../byzantine/encoding/encoding.ts';
import type { ProposalId } from '../byzantine/proposal.ts';
import { emptyBytes } from '../core/bytes.ts';
import type { EngineDriverParts } from './engine-driver.ts';
import { mayChangeMembers } from './membership-decisions.ts';
import type { RecordRouter } from './record-router.ts';
import type { AskingStep, VoteInstance } from './vote-instance.ts';
import { forgetRenewal, renewalChange, type Renewals } from './vote-records.ts';

/** An open vote of this epoch, as the log has it. */
export interface CommittedVote {
  readonly id: ProposalId;
  /** The signed proposal in base64. */
  readonly signed: string;
  readonly payload: string;
  /** The ids that the vote had in earlier epochs, oldest first. */
  readonly formerIds: readonly ProposalId[];
  readonly asker: AskingStep | undefined;
  /** The most time that is left for ballots. */
  readonly leftMs: number;
}

/**
 * The most logged votes that end at a time, by their deadline or by policies. Thousands at once would time out each
 * other's views. All members choose by the order of the log, so they choose the same.
 */
export const maxVotesInAgreement = 64;

/** Decodes a proposal or certificate of the log. A liar may have put any text there, which then has no bytes. */
export function loggedBytes(base64: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(base64);
  } catch {
    return emptyBytes;
  }
}

interface LoggedProposalsParts extends EngineDriverParts {
  readonly recordRouter: RecordRouter;
  readonly renewals: Renewals;
}

/**
 * Takes part in the votes whose proposals the log has. No member sends such a proposal, and its proposer doesn't renew
 * it. The log only says what is asked: this node checks the proposal like any other.
 */
export class LoggedProposals {
  readonly #parts: LoggedProposalsParts;

  constructor(parts: LoggedProposalsParts) {
    this.#parts = parts;
  }

  /** Begins the votes that are new here, and ends those whose time is up, the oldest first. It may be repeated. */
  follow(votes: readonly CommittedVote[]): void {
    const { open, recordRouter, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    let ending = 0;
    for (const vote of votes) {
      const instance = open.get(vote.id) ?? this.#begin(vote);
      // A leader that lies must not end a vote that came from a member.
      if (instance === undefined || !open.logged.has(instance)) continue;
      instance.asker = vote.asker;
      // The payload is not stored with the vote, so it is also missing after a restart.
      if (!instance.hasAllPayloads) recordRouter.onPayload(new TextEncoder().encode(vote.payload));
      // The other members can't have decided and forgotten a vote that is open in the log.
      instance.ignoredSinceMs = undefined;
      if (vote.leftMs <= 0) instance.engine?.endBallots(nowMs);
      instance.isEnding = instance.engine?.leftMs(nowMs) === 0 && ending++ < maxVotesInAgreement;
    }
  }

  /** Asks for the certificates of the votes that have ended in the log, and not here. */
  seekEnded(isOpenInLog: (id: ProposalId) => boolean): void {
    const { open, links } = this.#parts;
    const ended = open.logged.values().filter(({ proposal }) => !isOpenInLog(proposal.id));
    for (const [at, instance] of [...ended].entries()) {
      instance.isEnding = at < maxVotesInAgreement;
      links.pushToAll({ type: 'get', digest: instance.proposal.id });
    }
  }

  /** Takes a certificate that the log has kept longer than this node, or has got sooner. */
  takeCertificate(id: ProposalId, bytes: Uint8Array): void {
    const { certificates, recordRouter } = this.#parts;
    if (certificates.has(id)) return;
    certificates.seek(id);
    recordRouter.onCertificate(bytes);
  }

  #begin(vote: CommittedVote): VoteInstance | undefined {
    const { trust, boot, open, certificates, recordRouter } = this.#parts;
    if (certificates.has(vote.id)) return undefined;
    const signed = decodeSignedProposal(trust.hashes, loggedBytes(vote.signed));
    // Votes on the members have limits of their own, which the log must not get around.
    if (signed?.id !== vote.id || mayChangeMembers(signed.proposal) || boot.mayHaveForgotten(signed.proposal)) return undefined;
    if (invalidField(signed, trust.configuration, trust.verify) !== undefined) return undefined;
    const instance = open.beginLogged(signed, Math.max(0, Math.min(signed.proposal.timeoutMs, vote.leftMs)));
    for (const former of vote.formerIds) this.#noteRenewal(former, signed.id);
    recordRouter.onBegun(instance);
    return instance;
  }

  #noteRenewal(id: ProposalId, next: ProposalId): void {
    const { renewals, configuration, turnChanges } = this.#parts;
    // No chain of renewals may become a circle, even if the leader lies.
    if (id === next || renewals.has(id) || renewals.has(next)) return;
    const renewal = { id, epoch: configuration.epoch, next };
    const forgotten = renewals.add(renewal);
    turnChanges.save(renewalChange(renewal), ...(forgotten === undefined ? [] : [forgetRenewal(forgotten)]));
  }
}
