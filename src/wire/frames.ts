import { unreachable } from '../core/assert.ts';
import type { AgentId, LogIndex, NodeId, TaskId, Term } from '../core/ids.ts';
import { linkVersions } from '../core/links.ts';
import type { RaftMessage } from '../raft/messages.ts';
import { maxProgress, maxProgressNoteLength } from '../state/bounds.ts';
import type { EpochRecord } from '../state/members.ts';
import { maxCommandBytes, maxCommandsPerEntry, maxEntryBytes, maxFrameBytes, maxFrameMembers } from './limits.ts';
import { maxFrameValues, pack, unpackFrame } from './pack.ts';
import { type Question, questionFields, readQuestion, readReply, type Reply, replyFields } from './questions.ts';
import { messageFields, readMessage } from './raft-messages.ts';
import { agentNameIn, FieldReader, nodeNameIn, taskNameIn } from './reader.ts';

/** An index of a node's log and the hash chain up to there, signed by the node (docs/internals/votes.md). */
export interface SignedHead {
  readonly node: NodeId;
  readonly index: LogIndex;
  /** 32 bytes. */
  readonly chain: Uint8Array;
  /** Ed25519, 64 bytes. */
  readonly signature: Uint8Array;
}

/** A voter's signature for a candidate, or a follower's for its leader (`replica/liars/election-proofs.ts`). */
export interface SignedVote {
  readonly voter: NodeId;
  /** Ed25519, 64 bytes. */
  readonly signature: Uint8Array;
}

/** The votes that made a node the leader of a term. From a voter to its candidate, only its own. */
export interface Election {
  readonly term: Term;
  readonly leader: NodeId;
  readonly votes: readonly SignedVote[];
  /** Epochs that the receiver doesn't know yet. */
  readonly epochs: readonly EpochRecord[];
}

/** The hash of a node's state at an audit (`replica/audit`). */
export interface AuditedState {
  /** Index of the `AuditState` command. */
  readonly index: LogIndex;
  /** Hexadecimal SHA-256. */
  readonly hash: string;
  /** The newest state version that the node's release knows. */
  readonly knows: number;
}

/** An agent's progress with a task, in the agent's own units. */
export interface ToldProgress {
  readonly task: TaskId;
  readonly fence: number;
  readonly progress: number;
  readonly note?: string | undefined;
}

export type Frame =
  | {
      readonly kind: 'raft';
      /** The sender's wall clock, with which a leader checks its own. */
      readonly unixMs: number;
      readonly messages: readonly RaftMessage[];
      readonly election?: Election | undefined;
      /** How short of space the sender's disk is. From a leader: those of the majority that has most. */
      readonly shortage?: number | undefined;
    }
  /**
   * Asks a leader for the votes that elected it. `epoch`: the newest one that the sender knows.
   */
  | { readonly kind: 'unproven'; readonly epoch: number }
  /** Commands for the leader. There is no reply: the sender sees them applied, or sends them again. */
  | { readonly kind: 'forward'; readonly commands: readonly Uint8Array[] }
  | { readonly kind: 'ask'; readonly questions: readonly { readonly id: number; readonly question: Question }[] }
  | { readonly kind: 'reply'; readonly replies: readonly { readonly id: number; readonly reply: Reply }[] }
  /** The sender's own head, then heads of nodes whose logs differ from its own, and its state at the newest audit. */
  | { readonly kind: 'heads'; readonly heads: readonly SignedHead[]; readonly audited?: AuditedState | undefined }
  /** Shows that the link works in this direction. */
  | { readonly kind: 'ping' }
  /** Progress of running tasks, sent by the leader. */
  | { readonly kind: 'progress'; readonly tasks: readonly ToldProgress[] }
  /** Agents that `node` has just heard. Sent to the leader, which passes it on. */
  | { readonly kind: 'alive'; readonly node: NodeId; readonly agents: readonly { readonly agent: AgentId; readonly generation: number }[] };

const kinds = ['raft', 'forward', 'ask', 'reply', 'ping', 'heads', 'progress', 'alive', 'unproven'] as const;
/** Limit of messages or commands in one frame. */
const maxItems = maxCommandsPerEntry;
/** Limit of heads in one frame. */
export const maxHeads = 17;
const chainBytes = 32;
const signatureBytes = 64;
/** Length of a hexadecimal SHA-256. */
const hashLength = 64;
/** Limit of questions in one frame. A node sends a new leader all its open questions at once. */
const maxQuestions = 16_384;

/**
 * Encodes a frame. `clusterTag` is the beginning of the cluster's id, because nodes reject frames of other clusters.
 * `link` is the frame version that the receiver reads.
 */
export function encodeFrame(clusterTag: number, frame: Frame, link = linkVersions[0]): Uint8Array {
  return pack([link, clusterTag, kinds.indexOf(frame.kind), ...frameFields(frame)]);
}

/**
 * Decodes an untrusted frame, or returns why it was rejected. Bytes that outlive the frame's buffer are copied.
 * `onValues` hears how many values it has before they are decoded, and then the weight of each question.
 */
export function decodeFrame(
  clusterTag: number,
  bytes: Uint8Array,
  onValues?: (values: number) => void,
): Frame | 'too_large' | 'malformed' | 'version' | 'cluster' {
  if (bytes.length > maxFrameBytes) return 'too_large';
  let left = maxFrameValues;
  const admits = (values: number): boolean => {
    onValues?.(values);
    left -= values;
    return left >= 0;
  };
  const reader = new FieldReader(unpackFrame(bytes, admits));
  const link = reader.int();
  if (!linkVersions.includes(link)) return link === 0 ? 'malformed' : 'version';
  if (reader.int() !== clusterTag) return 'cluster';
  const frame = readFrame(kinds[reader.int(0, kinds.length)], reader, admits);
  return frame !== undefined && reader.ok ? frame : 'malformed';
}

function frameFields(frame: Frame): readonly unknown[] {
  switch (frame.kind) {
    case 'raft':
      return [
        frame.unixMs,
        frame.messages.map(messageFields),
        frame.election === undefined ? null : electionFields(frame.election),
        // Null and not left out, so that later releases can add fields.
        (frame.shortage ?? 0) === 0 ? null : frame.shortage,
      ];
    case 'unproven':
      return [frame.epoch];
    case 'forward':
      return [frame.commands];
    case 'ask':
      return [frame.questions.map(({ id, question }) => [id, ...questionFields(question)])];
    case 'reply':
      return [frame.replies.map(({ id, reply }) => [id, ...replyFields(reply)])];
    case 'heads':
      return [
        frame.heads.map((head) => [head.node, head.index, head.chain, head.signature]),
        ...(frame.audited === undefined ? [] : [frame.audited.index, frame.audited.hash, frame.audited.knows]),
      ];
    case 'ping':
      return [];
    case 'progress':
      return [frame.tasks.map(({ task, fence, progress, note }) => [task, fence, progress, ...(note === undefined ? [] : [note])])];
    case 'alive':
      return [frame.node, frame.agents.map(({ agent: id, generation }) => [id, generation])];
    default:
      return unreachable(frame);
  }
}

const readProgress = (r: FieldReader): ToldProgress => ({
  task: taskNameIn(r),
  fence: r.int(),
  progress: r.number(-maxProgress, maxProgress),
  ...r.optional(() => ({ note: r.text(maxProgressNoteLength) })),
});

function readFrame(kind: Frame['kind'] | undefined, r: FieldReader, admits: (values: number) => boolean): Frame | undefined {
  switch (kind) {
    case 'raft':
      return {
        kind,
        unixMs: r.int(Number.MIN_SAFE_INTEGER),
        messages: r.list(maxItems, readMessage),
        ...r.optional(() => ({ election: readElection(r) })),
        ...r.optional(() => ({ shortage: r.int(1, 2) })),
      };
    case 'unproven':
      return { kind, epoch: r.int() };
    case 'forward':
      return { kind, commands: readCommands(r) };
    case 'ask':
      return { kind, questions: r.list(maxQuestions, (i) => ({ id: i.int(), question: readQuestion(i, admits) })) };
    case 'reply':
      return { kind, replies: r.list(maxQuestions, (i) => ({ id: i.int(), reply: readReply(i) })) };
    case 'heads':
      return {
        kind,
        heads: r.list(maxHeads, readHead),
        ...r.optional(() => ({ audited: { index: r.int(1), hash: r.text(hashLength), knows: r.int(1) } })),
      };
    case 'ping':
      return { kind };
    case 'progress':
      return {
        kind,
        tasks: r.list(maxQuestions, readProgress),
      };
    case 'alive':
      return { kind, node: nodeNameIn(r), agents: r.list(maxQuestions, (i) => ({ agent: agentNameIn(i), generation: i.int() })) };
    case undefined:
      return undefined;
    default:
      return unreachable(kind);
  }
}

/** Views of the frame. The leader copies only those that it takes. */
function readCommands(r: FieldReader): Uint8Array[] {
  const value = r.any();
  const isCommand = (item: unknown): item is Uint8Array => item instanceof Uint8Array && item.length <= maxCommandBytes;
  if (Array.isArray(value) && value.length <= maxItems && value.every(isCommand)) return value;
  r.reject();
  return [];
}

function readHead(r: FieldReader): SignedHead {
  return { node: nodeNameIn(r), index: r.int(1), chain: r.fixed(chainBytes), signature: r.fixed(signatureBytes) };
}

const electionFields = ({ term, leader, votes, epochs }: Election): readonly unknown[] => [
  term,
  leader,
  votes.map(({ voter, signature }) => [voter, signature]),
  epochs.map(({ configuration, certificate }) => [configuration, certificate ?? null]),
];

function readElection(r: FieldReader): Election {
  const fields = new FieldReader(r.any());
  const election = {
    term: fields.int(),
    leader: nodeNameIn(fields),
    votes: fields.list(maxFrameMembers, (i) => ({ voter: nodeNameIn(i), signature: i.fixed(signatureBytes) })),
    epochs: fields.list(maxFrameMembers, (i) => ({
      configuration: i.text(maxEntryBytes),
      certificate: i.optional(() => i.text(maxEntryBytes)),
    })),
  };
  if (!fields.ok) r.reject();
  return election;
}
