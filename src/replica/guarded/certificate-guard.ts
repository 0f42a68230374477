import type { Certificate, Trust } from '../../byzantine/certificates/certificate.ts';
import {
  type EpochLink,
  type EpochRules,
  checkLink,
  followChain,
  isGuarded,
  linkFlawText,
  type LinkFlaw,
  nextConfiguration,
  sameMembersAfter,
  successionAction,
} from '../../byzantine/certificates/epoch-chain.ts';
import { checkGuard, endOfVote, type GuardedAction, guardFlawText, payloadDigest } from '../../byzantine/certificates/guard.ts';
import type { Hashes } from '../../byzantine/crypto.ts';
import { encodeConfiguration, decodeConfiguration } from '../../byzantine/encoding/encoding.ts';
import type { EpochConfiguration } from '../../byzantine/epoch.ts';
import { defined } from '../../core/assert.ts';
import { equalBytes } from '../../core/bytes.ts';
import { failure, type Failure } from '../../core/errors.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { type ConfigurationChange, decodeConfigurationChange, leaveJoint } from '../../raft/configuration-change.ts';
import { changeConfiguration } from '../../raft/configuration.ts';
import type { AppendEntries, Configuration, Entry } from '../../raft/messages.ts';
import type { Raft } from '../../raft/raft.ts';
import type { GuardedCommand, VoteEnd } from '../../state/enact.ts';
import type { EpochRecord } from '../../state/members.ts';
import { certificateDocument, decisionIn } from '../../verify/document.ts';
import { decodeGuarded, type GuardedEntry } from '../../wire/guarded.ts';

/** Options of a node's guard. */
export interface CertificateGuardOptions {
  readonly rules: EpochRules;
  /** The members of epoch 0, as in the genesis. */
  readonly founding: EpochConfiguration;
}

/** A point in the log: its members and their epoch. */
interface Place {
  readonly configuration: Configuration;
  readonly epoch: EpochConfiguration;
}

type Step =
  { readonly ok: true; readonly place: Place; readonly link: EpochLink | undefined } | { readonly ok: false; readonly flaw: LinkFlaw };

/** An entry that may be carried out, or the reason why not. */
export type Judged =
  { readonly ok: true; readonly ts: number; readonly command: GuardedCommand } | { readonly ok: false; readonly detail: string };

/** An entry that must not be in a log. */
export interface Breach {
  readonly index: LogIndex;
  readonly detail: string;
}

/** Epochs that a leader shows at once. A node that lacks more asks again. */
export const maxShown = 32;

const notKnown = 'the members are not known until the snapshot has been read; try again later';

/**
 * The members of every epoch, which this node has verified from the genesis on. With them it checks whether an entry
 * may be in the log, without trusting the leader. Changes of the voters and guarded commands carry certificates. A
 * certificate is valid only in the epoch of its place in the log.
 *
 * The guard tracks two points in the log. Raft uses a configuration as soon as it is committed; the state follows,
 * sometimes much later. `enter` moves with Raft; `takeLink` and `judge` serve the state.
 */
export class CertificateGuard {
  readonly #rules: EpochRules;
  /** Of epoch 0. */
  readonly founding: EpochConfiguration;
  /** By epoch. */
  #epochs: readonly EpochConfiguration[];
  /** All epochs after the founding one, as a leader shows them. */
  #records: readonly EpochRecord[] = [];
  /**
   * The point that Raft has reached. Undefined while a snapshot is being read, because its epochs are not known yet.
   */
  #place: Place | undefined;
  #from: LogIndex = 0;
  /** `renewal`, which leaders ask for all the time. */
  #renewal: { readonly of: EpochConfiguration; readonly action: GuardedAction | undefined } | undefined;
  /** Changes that Raft uses already and the state has not reached. */
  readonly #links = new Map<LogIndex, EpochRecord>();

  constructor({ rules, founding }: CertificateGuardOptions) {
    this.#rules = rules;
    this.founding = founding;
    this.#epochs = [founding];
  }

  get hashes(): Hashes {
    return this.#rules.hashes;
  }

  /** The newest epoch that this node has verified. */
  get current(): EpochConfiguration {
    return this.#epochs.at(-1) ?? this.founding;
  }

  /** Index at which the newest epoch began; 0 if this node started later. */
  get currentFrom(): LogIndex {
    return this.#from;
  }

  /** The members of an epoch, if this node has verified them. */
  configurationOf(epoch: number): EpochConfiguration | undefined {
    return this.#epochs[epoch];
  }

  /**
   * The inputs for checking a certificate of this epoch. An unknown epoch gets the newest, so its certificate fails.
   */
  trustIn(epoch: number): Trust {
    const { hashes, verify } = this.#rules;
    return { hashes, verify, configuration: this.#epochs[epoch] ?? this.current };
  }

  /** The voters of each verified epoch, oldest first. */
  get voters(): readonly { readonly epoch: number; readonly members: readonly NodeId[] }[] {
    return this.#epochs.map(({ epoch, members }) => ({ epoch, members: members.map(({ nodeId }) => nodeId) }));
  }

  /** True if the node is a voter, or was one in an earlier epoch. */
  hasVoted(node: NodeId): boolean {
    return this.#epochs.some(({ members }) => members.some(({ nodeId }) => nodeId === node));
  }

  /** The epochs after this one that have begun, oldest first. */
  recordsAfter(epoch: number): readonly EpochRecord[] {
    return this.#records.slice(epoch, epoch + maxShown);
  }

  /**
   * The epochs from the current one on that may have elected a leader. The later ones are those that its log will
   * bring into force (`changes`), and those that a leader shows (`shown`). A change that needs no certificate can't be
   * verified, so it counts only if `isTrusted`. `shown` follows `after`, which the same leader may have shown earlier.
   */
  epochsFrom(
    changes: readonly Entry[],
    shown: readonly EpochRecord[],
    isTrusted: () => boolean,
    after = this.current,
  ): readonly EpochConfiguration[] {
    const found = [this.current];
    let place = this.#place;
    for (const entry of changes) {
      const step = place && this.#step(place, entry);
      if (step?.ok !== true) continue;
      place = step.place;
      found.push(place.epoch);
    }
    if (after !== this.current) found.push(after);
    let current = after;
    // One after the other: a frame has room for thousands of members with their keys.
    for (const record of shown) {
      const link = linkOf(record);
      if (link === undefined || checkLink(this.#rules, current, link) !== undefined) break;
      if (!isGuarded(this.#rules, current) && !isTrusted()) break;
      current = link.configuration;
      found.push(current);
    }
    return found;
  }

  /** True if a change of the voters needs a certificate now. */
  get isGuarded(): boolean {
    return isGuarded(this.#rules, this.current);
  }

  /**
   * True if changes of the voters needed certificates, and too few voters are left for that. Then autopilot seats no
   * spare, because it may belong to an evicted liar.
   */
  get hasLapsed(): boolean {
    return !this.isGuarded && this.#epochs.some((epoch) => isGuarded(this.#rules, epoch));
  }

  /** True if the voters were guarded before this epoch, and are not in it. */
  lapsesWith(epoch: number): boolean {
    const before = this.#epochs[epoch - 1];
    const after = this.#epochs[epoch];
    return before !== undefined && after !== undefined && isGuarded(this.#rules, before) && !isGuarded(this.#rules, after);
  }

  /** True if the genesis asks for certificates, even if an eviction has left too few voters for them. */
  get guardsMembership(): boolean {
    return this.#rules.guardMembership;
  }

  /** Suspends checks while a snapshot replaces the log, because its epochs are not known yet. */
  hold(): void {
    this.#place = undefined;
  }

  /**
   * Takes the epochs of a state: this node's own at the start, or a leader's.
   *
   * @throws Error if its members do not follow from the genesis and from every epoch that this node has verified.
   * Epochs are only ever added.
   */
  restore(records: readonly EpochRecord[], configuration: Configuration): void {
    const chain = this.#follow(records, configuration);
    if (!chain.ok) throw new Error(chain.detail);
    this.#epochs = chain.configurations;
    // Encoded again, because a liar can pad them until no follower reads the frames that show them.
    this.#records = records
      .flatMap((record) => linkOf(record) ?? [])
      .map((link, epoch) => (isGuarded(this.#rules, this.#epochs[epoch] ?? this.founding) ? link : { ...link, certificate: undefined }))
      .map(recordOf);
    this.#from = 0;
    this.#links.clear();
    this.#place = { configuration, epoch: this.current };
  }

  /** Reason why a later state must not replace this node's. `restore` accepts one without. */
  flawOfState(records: readonly EpochRecord[], configuration: Configuration): string | undefined {
    const chain = this.#follow(records, configuration);
    if (!chain.ok) return chain.detail;
    const isChanging = ({ outgoing }: Configuration): boolean => outgoing.length > 0 && !isOf(this.current, outgoing);
    const hasChanged = this.#place !== undefined && !isChanging(this.#place.configuration);
    return hasChanged && records.length === this.current.epoch && isChanging(configuration) ? 'its outgoing voters have left' : undefined;
  }

  #follow(
    records: readonly EpochRecord[],
    configuration: Configuration,
  ): { readonly ok: true; readonly configurations: readonly EpochConfiguration[] } | { readonly ok: false; readonly detail: string } {
    const links = records.map(linkOf).filter((link) => link !== undefined);
    if (links.length < records.length) return { ok: false, detail: "the state's members are malformed" };
    const chain = followChain(this.#rules, this.founding, links);
    if (!chain.ok)
      return { ok: false, detail: `the state's members do not follow from the genesis: epoch ${chain.epoch}: ${chain.detail}` };
    // Each configuration holds the digest of its predecessor, so comparing the last known one is enough.
    const { epoch } = this.current;
    const known = chain.configurations[epoch];
    if (known === undefined || !equalBytes(encodeConfiguration(known), encodeConfiguration(this.current)))
      return { ok: false, detail: `the state's epochs do not continue from epoch ${epoch}, which this node has verified` };
    const newest = chain.configurations.at(-1) ?? this.founding;
    const { voters, outgoing } = configuration;
    if (!isOf(newest, voters)) return { ok: false, detail: `the voters are not the members of epoch ${newest.epoch}` };
    // Without a majority of the outgoing voters there is no leader, so a dishonest one must not invent them.
    if (outgoing.length > 0 && !chain.configurations.slice(-2).some((one) => isOf(one, outgoing)))
      return { ok: false, detail: `the outgoing voters are not the members before epoch ${newest.epoch}` };
    return { ok: true, configurations: chain.configurations };
  }

  /** True while a snapshot is being read, when no guarded entry can be checked. */
  get isHeld(): boolean {
    return this.#place === undefined;
  }

  /** The first entry in a leader's message that must not be acknowledged. */
  flawOf(
    { prevLogIndex, prevLogTerm, entries }: AppendEntries,
    raft: Pick<Raft, 'appliedIndex' | 'changesUpTo' | 'countKnown' | 'termAt'>,
  ): Breach | undefined {
    // Raft rejects the message, or already has all its entries.
    if (raft.termAt(prevLogIndex) !== prevLogTerm) return undefined;
    // Raft keeps the entries that it has. A liar may repeat them with other changes, so that the rest looks harmless.
    const known = raft.countKnown(prevLogIndex, entries);
    let place = this.#placeAfter(raft.changesUpTo(entries[known - 1]?.index ?? prevLogIndex));
    if (place === undefined) return undefined;
    for (const entry of entries.slice(known)) {
      if (entry.index <= raft.appliedIndex) continue;
      if (entry.kind === 'configuration') {
        const step = this.#step(place, entry);
        if (!step.ok) return { index: entry.index, detail: `a change of the voters: ${linkFlawText(step.flaw, place.epoch)}` };
        place = step.place;
      } else if (entry.kind === 'guarded') {
        const judged = this.#judge(entry.data, place.epoch);
        if (!judged.ok) return { index: entry.index, detail: `a guarded command: ${judged.detail}` };
      }
    }
    return undefined;
  }

  // For a leader.

  /** Reason why a change must not enter the log. */
  refusalOf(change: ConfigurationChange): Failure | undefined {
    if (this.#place === undefined) return failure('unavailable', notKnown);
    const step = this.#change(this.#place, change);
    if (step.ok) return undefined;
    const detail = linkFlawText(step.flaw, this.#place.epoch);
    const { flaw } = step;
    if (flaw.code === 'certificate_required') return failure('certificate_required', detail, { ...flaw.action });
    if (flaw.code === 'not_the_next' || flaw.code === 'too_many_removals') return failure('invalid_argument', detail);
    return failure('bad_certificate', `the certificate does not permit this change: ${detail}`, { flaw: flaw.code });
  }

  /**
   * The action that the members have to approve before a change may enter the log. Undefined if the change needs no
   * certificate, or if none would permit it.
   */
  requirementOf(change: ConfigurationChange): GuardedAction | undefined {
    const step = this.#place && this.#change(this.#place, change);
    return step?.ok === false && step.flaw.code === 'certificate_required' ? step.flaw.action : undefined;
  }

  /** Like `requirementOf`, but a joint configuration counts as left. */
  requirementAfterJoint(change: ConfigurationChange): GuardedAction | undefined {
    const left = this.#place && this.#change(this.#place, leaveJoint);
    const step = left?.ok === true ? this.#change(left.place, change) : undefined;
    return step?.ok === false && step.flaw.code === 'certificate_required' ? step.flaw.action : undefined;
  }

  /**
   * The action that begins a new epoch with the same members. A voter that lost its disk votes on nothing until the
   * next epoch; a second loss could end all votes.
   */
  get renewal(): GuardedAction | undefined {
    const { current } = this;
    if (this.#place === undefined || !this.isGuarded) return undefined;
    if (this.#renewal?.of !== current) {
      const next = sameMembersAfter(this.#rules, current);
      this.#renewal = { of: current, action: next && successionAction(current, next) };
    }
    return this.#renewal.action;
  }

  /** True if the members have approved the change, as they must. A joint configuration counts as left. */
  isCertified(change: ConfigurationChange): boolean {
    const left = this.#place && this.#change(this.#place, leaveJoint);
    if (left?.ok !== true) return false;
    const bare = this.#change(left.place, { ...change, context: '' });
    return !bare.ok && bare.flaw.code === 'certificate_required' && this.#change(left.place, change).ok;
  }

  /**
   * Whether a guarded entry may enter the log now. It follows `changes`: membership changes in the log that are not
   * applied yet.
   */
  admit(entry: GuardedEntry, changes: readonly Entry[]): Judged {
    const place = this.#placeAfter(changes);
    return place === undefined ? { ok: false, detail: notKnown } : this.#check(entry, place.epoch);
  }

  // As the log is applied.

  /** Handles a committed change. Returns false if it must have no effect, which is the same on every node. */
  enter(entry: Entry): boolean {
    // The change is checked once the snapshot has been read.
    if (this.#place === undefined) return true;
    const step = this.#step(this.#place, entry);
    if (!step.ok) return false;
    this.#place = step.place;
    if (step.link !== undefined) {
      const record = recordOf(step.link);
      this.#epochs = [...this.#epochs, step.link.configuration];
      this.#records = [...this.#records, record];
      this.#links.set(entry.index, record);
      this.#from = entry.index;
    }
    return true;
  }

  /** The epoch that begins at this index, if any. */
  takeLink(index: LogIndex): EpochRecord | undefined {
    const record = this.#links.get(index);
    this.#links.delete(index);
    return record;
  }

  /** Whether a guarded entry may be carried out, at a point in the log with this epoch. */
  judge(data: Uint8Array, epoch: number): Judged {
    const configuration = this.#epochs[epoch];
    return configuration === undefined ? { ok: false, detail: `epoch ${epoch} is not known` } : this.#judge(data, configuration);
  }

  #judge(data: Uint8Array, configuration: EpochConfiguration): Judged {
    const entry = decodeGuarded(data);
    return entry === undefined ? { ok: false, detail: 'it is malformed' } : this.#check(entry, configuration);
  }

  #check({ ts, certificate, ...action }: GuardedEntry, configuration: EpochConfiguration): Judged {
    const { hashes, verify } = this.#rules;
    const verdict = checkGuard(certificate, action, { hashes, verify, configuration });
    if (!verdict.ok) return { ok: false, detail: guardFlawText(verdict.flaw, configuration) };
    if (action.kind === endOfVote.kind) return { ok: true, ts, command: voteEndOf(verdict.certificate, configuration) };
    const { id, proposal } = verdict.certificate.proposal;
    const { epoch, proposer, proposerSeq, notAfterMs } = proposal;
    const digest = payloadDigest(hashes, action.payload);
    return { ok: true, ts, command: { ...action, proposal: id, payloadDigest: digest, epoch, proposer, proposerSeq, notAfterMs } };
  }

  /** The changes were checked when they arrived. */
  #placeAfter(changes: readonly Entry[]): Place | undefined {
    return changes.reduce<Place | undefined>((place, entry) => {
      const step = place && this.#step(place, entry);
      return step?.ok === true ? step.place : place;
    }, this.#place);
  }

  #step(place: Place, entry: Entry): Step {
    const change = decodeConfigurationChange(entry.data);
    // Raft skips a change that it can't decode.
    return change === undefined ? { ok: true, place, link: undefined } : this.#change(place, change);
  }

  #change(place: Place, change: ConfigurationChange): Step {
    const changed = changeConfiguration(place.configuration, change);
    if (!changed.ok) return { ok: true, place, link: undefined };
    const { configuration } = changed;
    if (isOf(place.epoch, configuration.voters)) {
      const link = this.#renewalBy(change, place.epoch);
      return { ok: true, place: { configuration, epoch: link?.configuration ?? place.epoch }, link };
    }
    const next = nextConfiguration(this.#rules, place.epoch, configuration.voters);
    if (next === undefined) return { ok: false, flaw: { code: 'not_the_next' } };
    const certificate = isGuarded(this.#rules, place.epoch) ? bytesOf(change.context) : undefined;
    const link = { configuration: next, certificate };
    const flaw = checkLink(this.#rules, place.epoch, link);
    return flaw === undefined ? { ok: true, place: { configuration, epoch: next }, link } : { ok: false, flaw };
  }

  /** The next epoch, if the change leaves the members as they are and has their approval for that. */
  #renewalBy({ context }: ConfigurationChange, epoch: EpochConfiguration): EpochLink | undefined {
    if (context === '' || !isGuarded(this.#rules, epoch)) return undefined;
    const configuration = sameMembersAfter(this.#rules, epoch);
    const link = configuration && { configuration, certificate: bytesOf(context) };
    return link && checkLink(this.#rules, epoch, link) === undefined ? link : undefined;
  }
}

/** The state keeps these texts, so their layout can change only with a state version. */
function voteEndOf(certificate: Certificate, configuration: EpochConfiguration): VoteEnd {
  const { id, proposal } = certificate.proposal;
  const { kind, items, epoch, proposer, proposerSeq, notAfterMs } = proposal;
  const document = certificateDocument(certificate, configuration);
  const decision = decisionIn(document, 0);
  return {
    ...defined(items[0], 'a proposal has an item'),
    proposal: id,
    kind,
    payload: '',
    epoch,
    proposer,
    proposerSeq,
    notAfterMs,
    option: decision.state === 'decided' ? decision.outcome : undefined,
    certificate: document.certificate,
    decision: JSON.stringify(decision),
  };
}

const isOf = ({ members }: EpochConfiguration, voters: readonly NodeId[]): boolean =>
  members.length === voters.length && members.every(({ nodeId }) => voters.includes(nodeId));

const bytesOf = (base64: string): Uint8Array | undefined => (base64 === '' ? undefined : new Uint8Array(Buffer.from(base64, 'base64')));

const recordOf = ({ configuration, certificate }: EpochLink): EpochRecord => ({
  configuration: encodeConfiguration(configuration).toBase64(),
  certificate: certificate?.toBase64(),
});

function linkOf({ configuration, certificate }: EpochRecord): EpochLink | undefined {
  const decoded = decodeConfiguration(new Uint8Array(Buffer.from(configuration, 'base64')));
  return decoded && { configuration: decoded, certificate: certificate === undefined ? undefined : bytesOf(certificate) };
}
