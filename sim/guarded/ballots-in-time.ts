import type { FrameRecord } from '../../src/byzantine/channel/records.ts';
import { decodeSignedProposal } from '../../src/byzantine/encoding/encoding.ts';
import type { MemberIndex } from '../../src/byzantine/epoch.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import type { VoteView } from '../../src/voting/vote-views.ts';
import type { Plan } from '../plan/plan.ts';
import { hold } from '../violation.ts';

/** Faults after which a node may have forgotten a vote without knowing it. */
const forgetting: ReadonlySet<string> = new Set(['restore', 'revert', 'blank', 'wipe']);
/** Faults after which a node's time to vote may differ from true time. */
const misleadingClocks: ReadonlySet<string> = new Set(['clock', 'drift']);

/** One member's part in one vote, as its frames show it. */
interface Part {
  /** When it first sent a record of the vote. It had stored the vote by then. */
  readonly sinceUs: number;
  hasExpired: boolean;
}

/**
 * A node takes no first ballot once its time to vote is up, or it has signed an expiry. A restart gives it no new time
 * (docs/guide/votes.md, "The times of a vote").
 */
export class BallotsInTime {
  readonly #nowUs: () => number;
  readonly #runsEarlierBuild: (node: NodeId) => boolean;
  readonly #mayForget: boolean;
  readonly #hasTrueClocks: boolean;
  /** By node and vote. */
  readonly #parts = new Map<string, Part>();
  readonly #cast = new Set<string>();

  constructor({ steps }: Plan, nowUs: () => number, runsEarlierBuild: (node: NodeId) => boolean) {
    this.#runsEarlierBuild = runsEarlierBuild;
    this.#nowUs = nowUs;
    this.#mayForget = steps.some(({ action }) => forgetting.has(action.kind));
    this.#hasTrueClocks = !steps.some(({ action }) => misleadingClocks.has(action.kind));
  }

  /** An honest member sends this record. */
  onSent(node: NodeId, member: MemberIndex, record: FrameRecord): void {
    const isOwnExpiry = record.type === 'expiry' && record.expiry.expiry.voter === member;
    const vote = isOwnExpiry
      ? record.expiry.expiry.proposal
      : record.type === 'proposal' && decodeSignedProposal(nodeHashes, record.bytes)?.id;
    if (typeof vote !== 'string') return;
    const part = this.#parts.get(`${node} ${vote}`) ?? { sinceUs: this.#nowUs(), hasExpired: false };
    part.hasExpired ||= isOwnExpiry;
    this.#parts.set(`${node} ${vote}`, part);
  }

  /** The node has not refused a client's ballot. The view is what it showed of the vote just before. */
  onTaken(node: NodeId, { id, timeoutMs, leftMs, ballots }: VoteView): void {
    const name = `${node} ${id}`;
    if (this.#cast.has(name) || ballots.some((ballot) => ballot.node === node)) return;
    this.#cast.add(name);
    // Releases before 1.4.0 take late ballots.
    if (this.#runsEarlierBuild(node)) return;
    const check = (isInTime: boolean, when: string): void =>
      hold(isInTime, 'ballots-in-time', () => `${node} takes a ballot in vote ${id} ${when}`);
    check(leftMs !== 0, 'although it shows that the time is up');
    const part = this.#mayForget ? undefined : this.#parts.get(name);
    if (part === undefined) return;
    check(!part.hasExpired, 'after it has signed an expiry');
    // The wall clock shows whole milliseconds.
    const lateMs = Math.floor((this.#nowUs() - part.sinceUs) / 1000) - timeoutMs - 1;
    check(lateMs <= 0 || !this.#hasTrueClocks, `${lateMs} ms after its time`);
  }
}
