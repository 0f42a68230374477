import type { Certificate, Trust } from '../byzantine/certificates/certificate.ts';
import { isMembershipKind, successorBy, without } from '../byzantine/certificates/epoch-chain.ts';
import { approval, type GuardedAction } from '../byzantine/certificates/guard.ts';
import { publicKeyOf } from '../byzantine/encoding/peer-id.ts';
import type { EpochConfiguration } from '../byzantine/epoch.ts';
import type { Proposal, ProposalId } from '../byzantine/proposal.ts';
import { byzantineQuorum } from '../byzantine/quorum.ts';
import { equalBytes } from '../core/bytes.ts';
import type { NodeId } from '../core/ids.ts';

/** The most changes of the members whose failed votes are counted. Further changes in the same epoch count as new. */
const maxChanges = 1024;

/** The longest vote on a change of the members. */
const maxTimeoutMs = 24 * 3_600_000;

/**
 * True if a vote on the members ends soon, whatever liars do. A member that approves a change can approve no other
 * until then, not even an eviction. So no such vote may wait for the ballot of a liar.
 */
export const endsSoon = (
  { minSupport, timeoutMs }: { readonly minSupport: number | undefined; readonly timeoutMs: number },
  { members }: EpochConfiguration,
): boolean => timeoutMs <= maxTimeoutMs && (minSupport ?? 0) <= byzantineQuorum(members.length);

/** True for a vote on the members that an honest member might approve. None approves a bundle. */
export const mayChangeMembers = ({ kind, items }: Proposal): boolean => isMembershipKind(kind) && items.length === 1;

/** The most open votes on the members that a member approves. The others keep room for as many. */
export const maxOpenApprovals = 16;

/** The state of the votes on a change of the members. */
export type MembershipDecision =
  | { readonly state: 'approved'; readonly certificate: Uint8Array }
  | { readonly state: 'open' }
  /** The members voted for another option than approval, or have made their approval void. */
  | { readonly state: 'rejected' }
  /** `failed` is the number of votes on it that ended without consensus. */
  | { readonly state: 'none'; readonly failed: number };

/** Equal for votes of an epoch on the same change of the members. Approving several of them is harmless. */
export const changeKey = ({ kind, items }: Pick<Proposal, 'kind' | 'items'>): string =>
  JSON.stringify([kind, ...items.map(({ subject, payloadDigest }) => [subject, payloadDigest])]);

/** The nodes that a change of the members adds and removes. */
export interface MemberDiff {
  readonly added: readonly NodeId[];
  readonly removed: readonly NodeId[];
}

/**
 * Returns what the change would do; undefined if the change is invalid. Approving an invalid change would
 * leave the epoch without a successor permanently.
 */
export function memberDiffOf(
  { hashes, configuration }: Trust,
  { kind, subject }: Omit<GuardedAction, 'payload'>,
  bytes: Uint8Array,
): MemberDiff | undefined {
  const payload = new TextDecoder().decode(bytes);
  // The members approve bytes, and decoding them as text drops some, such as a byte order mark.
  if (!equalBytes(new TextEncoder().encode(payload), bytes)) return undefined;
  const next = successorBy({ hashes, keyOf: publicKeyOf }, configuration, { kind, subject, payload });
  return next && { added: without(next, configuration), removed: without(configuration, next) };
}

/**
 * The results of votes on changes of the members: the changes that were approved in each epoch, and those that failed
 * in the newest one.
 */
export class MembershipDecisions {
  /** By epoch and `changeKey`. An epoch has one, and a renewal beside it if that has made it void. */
  readonly #approved = new Map<number, Map<string, ProposalId>>();
  #epoch = 0;
  readonly #ended = new Map<string, { readonly rejected: boolean; readonly failed: number }>();

  note({ attestation: { epoch, outcome }, proposal: { id, proposal } }: Certificate): void {
    if (!isMembershipKind(proposal.kind)) return;
    const options = [...outcome].map((choice) => proposal.options[choice]);
    if (options.includes(approval)) this.#approved.set(epoch, new Map(this.approvedIn(epoch)).set(changeKey(proposal), id));
    else this.#noteFailure(epoch, proposal, options[0] !== undefined);
  }

  /** The votes that approved a successor of the epoch, by `changeKey`. */
  approvedIn(epoch: number): ReadonlyMap<string, ProposalId> {
    return this.#approved.get(epoch) ?? new Map();
  }

  /** The results of the votes in the newest epoch that did not approve this change. */
  failuresOf(key: string): { readonly rejected: boolean; readonly failed: number } {
    return this.#ended.get(key) ?? { rejected: false, failed: 0 };
  }

  #noteFailure(epoch: number, proposal: Proposal, isRejected: boolean): void {
    if (epoch > this.#epoch) this.#ended.clear();
    this.#epoch = Math.max(this.#epoch, epoch);
    const key = changeKey(proposal);
    if (epoch < this.#epoch || (!this.#ended.has(key) && this.#ended.size >= maxChanges)) return;
    const { rejected, failed } = this.failuresOf(key);
    this.#ended.set(key, { rejected: rejected || isRejected, failed: failed + 1 });
  }
}
