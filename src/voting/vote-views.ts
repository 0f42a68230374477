import { expired, split } from '../byzantine/ballots/witness.ts';
import type { Certificate } from '../byzantine/certificates/certificate.ts';
import { digest } from '../byzantine/digest.ts';
import type { EpochConfiguration, MemberIndex } from '../byzantine/epoch.ts';
import type { ProposalId, SignedProposal } from '../byzantine/proposal.ts';
import { byzantineQuorum, faultTolerance } from '../byzantine/quorum.ts';
import { type VoteInstance, optionName } from './vote-instance.ts';

/** A request to open a vote. */
export interface VoteRequest {
  readonly kind: string;
  /** 1 to 256 bytes of UTF-8. */
  readonly subject: string;
  /** At most 64 KiB. The vote is on its digest. */
  readonly payload: Uint8Array;
  /** 2 to 8 different options. */
  readonly options: readonly string[];
  /** The number of ballots that an option needs, from the quorum to N; by default the quorum. */
  readonly minSupport: number | undefined;
  /** How long members wait for ballots. */
  readonly timeoutMs: number;
  /** How long from now the decision may be acted on; by default until a day after the time to vote. */
  readonly validMs?: number | undefined;
  /** Allows the request to share a proposal with others, if every member's policy approves its kind automatically. */
  readonly mayBundle?: boolean;
  /** Id of the client's token, if it has one. */
  readonly by?: string | undefined;
}

/** Identifies the vote that a request opened. */
export interface OpenedVote {
  /** `voteName` of the item. */
  readonly id: string;
  readonly proposal: ProposalId;
  /** The item's index in the proposal. */
  readonly item: number;
}

export type VoteState = 'open' | 'decided' | 'no_consensus';

/** One item of a proposal, as this node knows it. */
export interface VoteView {
  /** `voteName` of the item. */
  readonly id: string;
  readonly proposal: ProposalId;
  /** The item's index and the number of items. Subject, payload, outcome and choices are those of this item. */
  readonly item: number;
  readonly items: number;
  readonly state: VoteState;
  readonly kind: string;
  readonly subject: string;
  readonly payloadDigest: string;
  /** Set while the vote is open and this node has the payload. */
  readonly payload: Uint8Array | undefined;
  readonly options: readonly string[];
  readonly minSupport: number;
  readonly proposer: string;
  /** When it was opened, by the clock of its proposer. */
  readonly openedMs: number;
  readonly timeoutMs: number;
  /** Time that this node still has for its ballot. Undefined if it casts none, or the vote has ended. */
  readonly leftMs?: number | undefined;
  readonly notAfterMs: number;
  /** Set while a handler waits for the vote. */
  readonly task?: string | undefined;
  readonly step?: string | undefined;
  /** The option that won, `split` or `expired`; undefined while the vote is open. */
  readonly outcome: string | undefined;
  readonly n: number;
  readonly f: number;
  readonly quorum: number;
  /** `choice` is null for an abstention. */
  readonly ballots: readonly { readonly node: string; readonly choice: string | null }[];
  /** The choice in this node's ballot, if that came too late to count. */
  readonly lateBallot?: string | undefined;
  readonly certificate: Certificate | undefined;
}

/**
 * A vote began or ended at this node. All its items are in one object, because a busy node handles tens of thousands
 * per second; `eventsOf` makes an event for each.
 */
export interface VoteNews {
  readonly kind: 'vote';
  readonly proposal: ProposalId;
  /** The proposal's kind. */
  readonly type: string;
  readonly options: readonly string[];
  /** The subjects of its items. */
  readonly subjects: readonly string[];
  /** The outcome, one byte per item, once the vote has ended. */
  readonly ended: Uint8Array | undefined;
}

/** A vote on one item began or ended at this node. */
export interface BallotEvent {
  readonly kind: 'vote';
  /** `voteName` of the item. */
  readonly vote: string;
  /** The proposal's kind. */
  readonly type: string;
  readonly subject: string;
  readonly state: VoteState;
  readonly outcome: string | undefined;
}

/**
 * An open vote that an agent should decide, sent in the response to its heartbeat. The agent answers with a ballot to
 * the node that asked.
 */
export interface VoteQuestion {
  readonly type: 'vote';
  readonly id: ProposalId;
  readonly kind: string;
  readonly subject: string;
  readonly payloadDigest: string;
  readonly options: readonly string[];
}

/** A vote's name for clients: the proposal and, in a bundle, the item. */
export interface VoteName {
  readonly proposal: ProposalId;
  readonly item: number;
}

/** `ID` for a proposal with one item, `ID.K` for item K of a bundle. */
export const voteName = (proposal: ProposalId, item: number, items: number): string => (items === 1 ? proposal : `${proposal}.${item}`);

/** Parses a client's text; undefined if it is not a vote's name. A bundle's id without an item means its first item. */
export function parseVoteName(text: string): VoteName | undefined {
  const [, id, item = '0'] = /^([0-9a-f]{64})(?:\.(\d{1,4}))?$/.exec(text) ?? [];
  return id === undefined ? undefined : { proposal: digest(id), item: Number(item) };
}

const nameOf = ({ members }: EpochConfiguration, member: MemberIndex): string => members[member]?.nodeId ?? `member ${member}`;

type Asked = Omit<VoteView, 'state' | 'payload' | 'outcome' | 'ballots' | 'certificate'>;

function asked({ id, proposal }: SignedProposal, configuration: EpochConfiguration, item: number): Asked {
  const { kind, items, options, minSupport, timeoutMs, notAfterMs, proposer, proposerSeq } = proposal;
  const n = configuration.members.length;
  const { subject = '', payloadDigest = '' } = items[item] ?? {};
  return {
    id: voteName(id, item, items.length),
    proposal: id,
    item,
    items: items.length,
    kind,
    subject,
    payloadDigest,
    options,
    minSupport,
    proposer: nameOf(configuration, proposer),
    // A member numbers its proposals by its clock.
    openedMs: proposerSeq,
    timeoutMs,
    notAfterMs,
    n,
    f: faultTolerance(n),
    quorum: byzantineQuorum(n),
  };
}

/** Shows a vote without a certificate. Its ballots may not be acted on, whatever they say. */
export function openView(instance: VoteInstance, configuration: EpochConfiguration, item: number, nowMs: number): VoteView {
  const { options, items } = instance.proposal.proposal;
  const about = items[item];
  return {
    ...asked(instance.proposal, configuration, item),
    ...instance.asker,
    state: 'open',
    leftMs: instance.engine && Math.ceil(instance.engine.leftMs(nowMs)),
    payload: about && instance.payloads.get(about.payloadDigest),
    outcome: undefined,
    ballots: instance.ballots.flatMap((ballot) =>
      ballot === undefined ? [] : [{ node: nameOf(configuration, ballot.voter), choice: optionName(options, ballot.choices[item]) }],
    ),
    certificate: undefined,
  };
}

/** The result of one item. */
type VoteResult = Pick<VoteView, 'state' | 'outcome'>;

function resultOf(options: readonly string[], choice: number | undefined): VoteResult {
  if (choice === split) return { state: 'no_consensus', outcome: 'split' };
  if (choice === expired) return { state: 'no_consensus', outcome: 'expired' };
  return { state: 'decided', outcome: optionName(options, choice) ?? undefined };
}

export function certifiedView(certificate: Certificate, configuration: EpochConfiguration, item: number): VoteView {
  const { options } = certificate.proposal.proposal;
  return {
    ...asked(certificate.proposal, configuration, item),
    ...resultOf(options, certificate.attestation.outcome[item]),
    payload: undefined,
    ballots: certificate.ballots.map(({ ballot }) => ({
      node: nameOf(configuration, ballot.voter),
      choice: optionName(options, ballot.choices[item]),
    })),
    certificate,
  };
}

/** `ended` is the outcome, if the vote has ended. */
export const newsOf = ({ id, proposal }: SignedProposal, ended?: Uint8Array): VoteNews => ({
  kind: 'vote',
  proposal: id,
  type: proposal.kind,
  options: proposal.options,
  subjects: proposal.items.map(({ subject }) => subject),
  ended,
});

/** Creates one event per item, as watchers receive them. */
export const eventsOf = ({ proposal, type, options, subjects, ended }: VoteNews): readonly BallotEvent[] =>
  subjects.map((subject, item) => ({
    kind: 'vote',
    vote: voteName(proposal, item, subjects.length),
    type,
    subject,
    ...(ended === undefined ? { state: 'open', outcome: undefined } : resultOf(options, ended[item])),
  }));
