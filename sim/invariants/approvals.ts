import { decodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { endOfVote, type GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import { byzantineQuorum } from '../../src/byzantine/quorum.ts';
import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { decodeConfigurationChange } from '../../src/raft/configuration-change.ts';
import { changeConfiguration } from '../../src/raft/configuration.ts';
import type { Configuration, Entry } from '../../src/raft/messages.ts';
import type { CommandResult } from '../../src/state/results.ts';
import type { SaveBatch } from '../../src/storage/store.ts';
import { decodeGuarded } from '../../src/wire/guarded.ts';
import { hold } from '../violation.ts';
import type { Invariant, NodeView } from './invariant.ts';

export interface Approved extends GuardedAction {
  readonly epoch: number;
}

/** The actions and voters that got enough ballots of honest members. No node knows all of them. */
export interface Approvals {
  get(proposal: string): Approved | undefined;
  /** True if the members of the epoch before approved these voters. */
  isSuccessor(epoch: number, voters: readonly NodeId[]): boolean;
}

/**
 * Guarded commands and changes of the voters need the approval of the members of their epoch
 * (docs/decisions/0012-guarded-commands-and-epochs.md).
 * - No honest node saves, and so none acknowledges, one without approval.
 * - No node applies one without approval, and each decision is applied at one index only.
 *
 * It takes the approvals from the ballots that the members sent, and checks no signatures.
 */
export class CertifiedOnly implements Invariant {
  readonly name = 'certified-only';
  readonly #record: Approvals;
  readonly #lies: (node: NodeId) => boolean;
  /** Configurations with their epochs and the indices from which they are in force, oldest first. */
  readonly #configurations: { readonly from: LogIndex; readonly configuration: Configuration; readonly epoch: number }[];
  readonly #places = new Map<string, LogIndex>();

  constructor(founding: Configuration, record: Approvals, lies: (node: NodeId) => boolean) {
    this.#record = record;
    this.#lies = lies;
    this.#configurations = [{ from: 0, configuration: founding, epoch: 0 }];
  }

  onSaving({ id }: NodeView, { entries = [] }: SaveBatch): void {
    if (this.#lies(id)) return;
    for (const entry of entries) {
      if (entry.kind === 'guarded')
        hold(this.#isApproved(entry) || endsVote(entry), this.name, () => `${id} saves an unapproved command at index ${entry.index}`);
      else if (entry.kind === 'configuration')
        hold(this.#mayFollow(entry), this.name, () => `${id} saves an unapproved change of the voters at index ${entry.index}`);
    }
  }

  onGuarded({ id }: NodeView, entry: Entry, result: CommandResult): void {
    if (!result.ok || result.value.kind !== 'decision') return;
    hold(this.#isApproved(entry), this.name, () => `${id} applies an unapproved command at index ${entry.index}`);
    const proposal = proposalOf(entry) ?? '';
    const place = this.#places.getOrInsert(proposal, result.value.index);
    hold(
      place === result.value.index,
      this.name,
      () => `${id} applies a decision at index ${entry.index} that was already applied at ${place}`,
    );
  }

  onConfiguration({ id, replica }: NodeView, from: LogIndex, configuration: Configuration): void {
    if (from <= this.#at(Infinity).from) return;
    const { epoch, configuration: before } = this.#at(from);
    // A renewal begins an epoch with the same voters.
    const isNext = configuration.voters.join() !== before.voters.join() || (replica.guard?.current.epoch ?? 0) > epoch;
    hold(
      !isNext || this.#record.isSuccessor(epoch + 1, configuration.voters),
      this.name,
      () => `${id} uses unapproved voters from index ${from} on`,
    );
    this.#configurations.push({ from, configuration, epoch: isNext ? epoch + 1 : epoch });
  }

  #isApproved(entry: Entry): boolean {
    const found = decodeGuarded(entry.data);
    const approved = this.#record.get(proposalOf(entry) ?? '');
    if (found === undefined || approved === undefined) return false;
    const isSame = approved.kind === found.kind && approved.subject === found.subject && approved.payload === found.payload;
    // An approval may name a later epoch than the newest known one: entries that no node has applied yet may begin it.
    return isSame && approved.epoch >= this.#at(entry.index).epoch;
  }

  #mayFollow({ index, data }: Entry): boolean {
    const change = decodeConfigurationChange(data);
    const { configuration, epoch } = this.#at(index);
    const changed = change === undefined ? undefined : changeConfiguration(configuration, change);
    if (changed?.ok !== true || changed.configuration.voters.join() === configuration.voters.join()) return true;
    return this.#record.isSuccessor(epoch + 1, changed.configuration.voters);
  }

  /**
   * The configuration in force before an index. A leader proposes no change before it has applied the one before it.
   */
  #at(index: LogIndex) {
    const found = this.#configurations.findLast(({ from }) => from < index);
    if (found === undefined) throw new RangeError('the founding configuration is in force from the beginning');
    return found;
  }
}

/** The end of a logged vote may have any outcome, but needs a quorum too. */
function endsVote({ data }: Entry): boolean {
  const entry = decodeGuarded(data);
  const certificate = entry?.kind === endOfVote.kind ? decodeCertificate(nodeHashes, entry.certificate) : undefined;
  return certificate !== undefined && certificate.attesters.length >= byzantineQuorum(certificate.memberCount);
}

function proposalOf({ data }: Entry): string | undefined {
  const certificate = decodeGuarded(data)?.certificate;
  return certificate && decodeCertificate(nodeHashes, certificate)?.proposal.id;
}
