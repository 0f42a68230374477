import { unreachable } from '../core/assert.ts';
import { copyBytes, emptyBytes } from '../core/bytes.ts';
import { failure, failureCode, type Failure } from '../core/errors.ts';
import { nodeId, taskId, type AgentId, type LogIndex, type NodeId, type TaskId } from '../core/ids.ts';
import { isObject } from '../core/object-of.ts';
import {
  type ConfigurationChange,
  decodeConfigurationChange,
  encodeConfigurationChange,
  leaveJoint,
  maxMemberChanges,
} from '../raft/configuration-change.ts';
import type { Configuration } from '../raft/messages.ts';
import {
  maxConcurrency,
  maxErrorLength,
  maxKeyLength,
  maxNameLength,
  maxProgress,
  maxProgressNoteLength,
  maxTags,
} from '../state/bounds.ts';
import { Flaw } from '../state/field.ts';
import { usageField } from '../state/work-fields.ts';
import { maxUnits } from '../tasks/limits.ts';
import type { TypedSlots } from '../tasks/typed-slots.ts';
import type { UsageReport } from '../tasks/usage.ts';
import { autopilotFields, type AutopilotReport, readAutopilot } from './autopilot.ts';
import { decodeGuarded, encodeGuarded, type GuardedEntry } from './guarded.ts';
import { maxChunkBytes, maxClaimWaitMs, maxEntryBytes, maxFrameMembers, maxSnapshotChunks } from './limits.ts';
import { configurationFields, readConfiguration } from './raft-messages.ts';
import { agentNameIn, type FieldReader, nodeNameIn, taskNameIn } from './reader.ts';
import { readReplication, type Replication, replicationFields } from './replication.ts';

/** An agent's report about itself, sent with a heartbeat. Every field may be absent. */
export interface Report {
  readonly status?: 'available' | 'busy' | 'draining' | undefined;
  readonly load?: number | undefined;
  readonly latencyMs?: number | undefined;
  readonly successRate?: number | undefined;
}

/**
 * Questions that only the leader can answer, because the data is in its memory and not in the log. Every question may
 * be repeated.
 */
export type Question =
  /** `seq` is the number of the newest state of its group that the agent has. */
  | {
      readonly kind: 'beat';
      readonly agent: AgentId;
      readonly generation: number;
      readonly report: Report;
      readonly seq?: number | undefined;
    }
  | {
      readonly kind: 'taskBeat';
      readonly task: TaskId;
      readonly fence: number;
      readonly progress: number | undefined;
      readonly usage?: UsageReport | undefined;
      readonly note?: string | undefined;
    }
  /**
   * Reports the agent's open slots at the sender; 0 withdraws them. Replaces the sender's previous report. Answered
   * after the next round of scheduling.
   */
  | {
      readonly kind: 'claim';
      readonly agent: AgentId;
      readonly generation: number;
      readonly slots: number;
      readonly types: readonly string[] | undefined;
      /** Only if the claims differ in their types. */
      readonly byType?: TypedSlots | undefined;
      /** The sum of the claims' limits, if all have one. */
      readonly maxText?: number | undefined;
      /** How much longer the last of the claims stays open. With 0, they get tasks at once or never. */
      readonly waitMs: number;
      /** Index up to which the sender has applied the log. A later assignment may have answered one of the claims. */
      readonly applied: LogIndex;
    }
  /** Answered once the change is applied and an automatic joint configuration has been left. */
  | { readonly kind: 'members'; readonly change: ConfigurationChange }
  /** Asks to carry out a decision of the members. Answered once it is applied; a repeat gets the first index. */
  | { readonly kind: 'enact'; readonly action: Pick<GuardedEntry, 'kind' | 'subject' | 'payload'>; readonly certificate: Uint8Array }
  /**
   * Reports the newest state version that the sender knows, and whether it `holds` an upgrade back. With `finish`, asks
   * to raise the cluster's version without the nodes in `without`.
   */
  | {
      readonly kind: 'upgrade';
      readonly knows: number;
      readonly holds: boolean;
      readonly finish: boolean;
      readonly without: readonly NodeId[];
    }
  /** Asks how long a key has left to live, and `renews` it first. */
  | { readonly kind: 'ttl'; readonly key: string; readonly renews: boolean; readonly ifVersion?: LogIndex | undefined }
  /** Renews the ticket of a lock. */
  | { readonly kind: 'ticket'; readonly number: LogIndex }
  /** Asks what autopilot does. */
  | { readonly kind: 'autopilot' }
  /** Asks for a chunk of the leader's state at this index or later. */
  | { readonly kind: 'state'; readonly index: LogIndex; readonly chunk: number }
  /** Asks to move leadership away from `from`, to `to` or to any suitable voter. */
  | { readonly kind: 'transfer'; readonly from: NodeId; readonly to: NodeId | undefined };

export type QuestionOf<K extends Question['kind']> = Extract<Question, { readonly kind: K }>;

/** A reply has the kind of its question, unless it is a failure. */
export type Reply =
  | {
      readonly kind: 'beat';
      readonly ttlMs: number;
      readonly cancelled: readonly TaskId[];
      /** The seat of the agent's group. */
      readonly seat?: { readonly holder: AgentId | undefined; readonly fence: number } | undefined;
      /** How much longer the agent's drain may take. */
      readonly drainMs?: number | undefined;
    }
  | { readonly kind: 'taskBeat'; readonly leaseMs: number; readonly cancelRequested: boolean }
  /** All tasks that were assigned to the agent so far are known once `index` is applied. */
  | { readonly kind: 'claim'; readonly index: LogIndex }
  | { readonly kind: 'members'; readonly configuration: Configuration }
  | { readonly kind: 'transfer'; readonly leader: NodeId }
  | { readonly kind: 'enact'; readonly index: LogIndex }
  /** The cluster's state version, and the versions that the members know. */
  | {
      readonly kind: 'upgrade';
      readonly version: number;
      readonly known: readonly KnownVersion[];
      readonly replication?: Replication | undefined;
    }
  | { readonly kind: 'ttl'; readonly version: LogIndex; readonly expiresInMs: number }
  /** `fence` is set if the ticket holds its lock. */
  | { readonly kind: 'ticket'; readonly fence: number | undefined }
  | ({ readonly kind: 'autopilot' } & AutopilotReport)
  /** A chunk of the stored snapshot at `index`. */
  | { readonly kind: 'state'; readonly index: LogIndex; readonly chunk: number; readonly chunks: number; readonly data: Uint8Array }
  | { readonly kind: 'failure'; readonly failure: Failure };

/** A member's report on state versions. */
export interface KnownVersion {
  readonly node: NodeId;
  /** The newest version that the node's release knows; 0 if it has not reported. */
  readonly knows: number;
  /** The node is configured to hold back an upgrade. */
  readonly holds: boolean;
}

export const reportFields = (report: Report): readonly unknown[] => [
  report.status ?? null,
  report.load ?? null,
  report.latencyMs ?? null,
  report.successRate ?? null,
];

export function readReport(r: FieldReader): Report {
  return {
    status: r.optional(() => r.oneOf(['available', 'busy', 'draining'])),
    load: r.optional(() => r.number(0, 1e9)),
    latencyMs: r.optional(() => r.number(0, 1e9)),
    successRate: r.optional(() => r.number(0, 1)),
  };
}

/** Reads the totals of an attempt, which travel as JSON text. */
export function readUsage(r: FieldReader): UsageReport | undefined {
  const text = r.peek();
  // A repeated name may hide hundreds of values, in each of thousands of questions.
  if (typeof text === 'string' && text.split(/[,[{]/, maxUnits + 2).length > maxUnits + 1) {
    r.any();
    r.reject();
    return undefined;
  }
  const usage = r.optional(() => usageField.read([r.any()], 0));
  if (usage instanceof Flaw) r.reject();
  return usage instanceof Flaw ? undefined : usage;
}

export function questionFields(question: Question): readonly unknown[] {
  switch (question.kind) {
    case 'beat':
      return ['beat', question.agent, question.generation, ...reportFields(question.report), ...ifGiven(question.seq)];
    case 'taskBeat': {
      const { task, fence, progress, note } = question;
      const usage = question.usage && JSON.stringify(question.usage);
      return ['taskBeat', task, fence, progress ?? null, ...(note === undefined ? ifGiven(usage) : [usage ?? null, note])];
    }
    case 'claim': {
      const { agent, generation, slots, types, waitMs, applied, byType, maxText } = question;
      const typed = byType && [...byType].map(([type, count]) => [type ?? null, count]);
      const rest = maxText === undefined ? ifGiven(typed) : [typed ?? null, maxText];
      return ['claim', agent, generation, slots, types ?? null, waitMs, applied, ...rest];
    }
    case 'members':
      return ['members', encodeConfigurationChange(question.change)];
    case 'transfer':
      return ['transfer', question.from, question.to ?? null];
    case 'upgrade':
      return ['upgrade', question.knows, question.holds, question.finish, question.without];
    case 'ttl':
      return ['ttl', question.key, question.renews, ...ifGiven(question.ifVersion)];
    case 'ticket':
      return ['ticket', question.number];
    case 'autopilot':
      return ['autopilot'];
    case 'state':
      return ['state', question.index, question.chunk];
    case 'enact':
      return ['enact', encodeGuarded({ ts: 0, certificate: question.certificate, ...question.action })];
    default:
      return unreachable(question);
  }
}

/** `admits` may refuse its weight. */
export function readQuestion(r: FieldReader, admits: (values: number) => boolean): Question {
  const question = readFields(r, admits);
  // A change was weighed before it was parsed.
  if (question.kind !== 'members' && !admits(weightOfQuestion(question))) r.reject();
  return question;
}

/** Number of msgpack values that take as long to read as the JSON and the lists of names in a question. */
export function weightOfQuestion(question: Question): number {
  if (question.kind === 'members') return weightOf(encodeConfigurationChange(question.change));
  if (question.kind === 'upgrade') return 8 * question.without.length;
  return question.kind === 'taskBeat' && question.usage !== undefined ? 96 : 0;
}

function readFields(r: FieldReader, admits: (values: number) => boolean): Question {
  const kind =
    r.oneOf(['beat', 'taskBeat', 'claim', 'members', 'transfer', 'enact', 'upgrade', 'autopilot', 'state', 'ttl', 'ticket']) ?? 'beat';
  switch (kind) {
    case 'beat':
      return { kind, agent: agentNameIn(r), generation: r.int(), report: readReport(r), ...r.optional(() => ({ seq: r.int() })) };
    case 'taskBeat':
      return {
        kind,
        task: taskNameIn(r),
        fence: r.int(),
        progress: r.optional(() => r.number(-maxProgress, maxProgress)),
        ...r.optional(() => ({ usage: readUsage(r) })),
        ...r.optional(() => ({ note: r.text(maxProgressNoteLength) })),
      };
    case 'claim':
      return {
        kind,
        agent: agentNameIn(r),
        generation: r.int(),
        slots: r.int(0, maxConcurrency),
        types: r.optional(() => r.texts(maxTags, maxNameLength)),
        waitMs: r.int(0, maxClaimWaitMs),
        applied: r.int(),
        ...r.optional(() => ({ byType: new Map(r.list(maxTags + 1, (i) => [i.optional(() => i.text(maxNameLength)), i.int()] as const)) })),
        ...r.optional(() => ({ maxText: r.int(1) })),
      };
    case 'members':
      return { kind, change: readChange(r, admits) };
    case 'transfer':
      return { kind, from: nodeNameIn(r), to: r.optional(() => nodeNameIn(r)) };
    case 'ttl':
      return { kind, key: r.text(maxKeyLength, 1), renews: r.boolean(), ...r.optional(() => ({ ifVersion: r.int() })) };
    case 'ticket':
      return { kind, number: r.int(1) };
    case 'state':
      return { kind, index: r.int(), chunk: r.int(0, maxSnapshotChunks) };
    case 'autopilot':
      return { kind };
    case 'enact':
      return readEnact(r);
    case 'upgrade':
      return { kind, knows: r.int(1), holds: r.boolean(), finish: r.boolean(), without: r.names(maxFrameMembers, nodeId) };
    default:
      return unreachable(kind);
  }
}

function readEnact(r: FieldReader): Question {
  const entry = decodeGuarded(r.bytes(maxEntryBytes));
  if (entry === undefined) r.reject();
  const { ts: _ts, certificate, ...action } = entry ?? { ts: 0, certificate: emptyBytes, kind: '', subject: '', payload: '' };
  return { kind: 'enact', action, certificate };
}

function readChange(r: FieldReader, admits: (values: number) => boolean): ConfigurationChange {
  const bytes = r.bytes(maxEntryBytes);
  const values = valuesIn(bytes);
  // A frame has room for millions of values, which take most of a second to parse.
  const change = values <= 8 * maxMemberChanges && admits(weightOf(bytes, values)) ? decodeConfigurationChange(bytes) : undefined;
  if (change === undefined) r.reject();
  return change ?? leaveJoint;
}

function valuesIn(json: Uint8Array): number {
  let values = 0;
  // Commas, and what begins a list or an object.
  for (const byte of [0x2c, 0x5b, 0x7b]) for (let at = json.indexOf(byte); at >= 0; at = json.indexOf(byte, at + 1)) values++;
  return values;
}

/** A value of JSON may take a shape of its own, and each byte is looked at. */
const weightOf = (json: Uint8Array, values = valuesIn(json)): number => 16 * values + Math.ceil(json.length / 32);

/** An optional last field. */
const ifGiven = (value: unknown): readonly unknown[] => (value === undefined ? [] : [value]);

const orderFields = ({ seat, drainMs }: Reply & { readonly kind: 'beat' }): readonly unknown[] =>
  (seat ?? drainMs) === undefined ? [] : [seat === undefined ? 0 : seat.fence, seat?.holder ?? null, drainMs ?? null];

function readOrders(r: FieldReader): Pick<Reply & { readonly kind: 'beat' }, 'seat' | 'drainMs'> {
  const fence = r.int();
  const holder = r.optional(() => agentNameIn(r));
  return { seat: fence === 0 ? undefined : { holder, fence }, drainMs: r.optional(() => r.int()) };
}

export function replyFields(reply: Reply): readonly unknown[] {
  switch (reply.kind) {
    case 'beat':
      return ['beat', reply.ttlMs, reply.cancelled, ...orderFields(reply)];
    case 'taskBeat':
      return ['taskBeat', reply.leaseMs, reply.cancelRequested];
    case 'claim':
      return ['claim', reply.index];
    case 'members':
      return ['members', ...configurationFields(reply.configuration)];
    case 'transfer':
      return ['transfer', reply.leader];
    case 'enact':
      return ['enacted', reply.index];
    case 'upgrade':
      return [
        'upgrade',
        reply.version,
        reply.known.map(({ node: of, knows, holds }) => [of, knows, holds]),
        ...(reply.replication === undefined ? [] : replicationFields(reply.replication)),
      ];
    case 'ttl':
      return ['ttl', reply.version, reply.expiresInMs];
    case 'ticket':
      return ['ticket', reply.fence ?? null];
    case 'autopilot':
      return ['autopilot', ...autopilotFields(reply)];
    case 'state':
      return ['state', reply.index, reply.chunk, reply.chunks, reply.data];
    case 'failure':
      return ['failure', reply.failure.code, reply.failure.detail, reply.failure.data ?? null];
    default:
      return unreachable(reply);
  }
}

export function readReply(r: FieldReader): Reply {
  const kind =
    r.oneOf(['beat', 'taskBeat', 'claim', 'members', 'transfer', 'enacted', 'upgrade', 'autopilot', 'state', 'ttl', 'ticket', 'failure']) ??
    'claim';
  switch (kind) {
    case 'beat':
      return { kind, ttlMs: r.int(), cancelled: r.names(maxConcurrency, taskId), ...r.optional(() => readOrders(r)) };
    case 'taskBeat':
      return { kind, leaseMs: r.int(), cancelRequested: r.boolean() };
    case 'claim':
      return { kind, index: r.int() };
    case 'members':
      return { kind, configuration: readConfiguration(r) };
    case 'transfer':
      return { kind, leader: nodeNameIn(r) };
    case 'autopilot':
      return { kind, ...readAutopilot(r) };
    case 'enacted':
      return { kind: 'enact', index: r.int() };
    case 'upgrade':
      return {
        kind,
        version: r.int(1),
        known: r.list(maxFrameMembers, (i) => ({ node: nodeNameIn(i), knows: i.int(), holds: i.boolean() })),
        ...r.optional(() => ({ replication: readReplication(r) })),
      };
    case 'ttl':
      return { kind, version: r.int(1), expiresInMs: r.int() };
    case 'ticket':
      return { kind, fence: r.optional(() => r.int()) };
    case 'state':
      return {
        kind,
        index: r.int(1),
        chunk: r.int(0, maxSnapshotChunks),
        chunks: r.int(1, maxSnapshotChunks),
        data: copyBytes(r.bytes(maxChunkBytes)),
      };
    case 'failure': {
      const code = failureCode(r.text(maxNameLength));
      const detail = r.text(maxErrorLength);
      const data = r.any();
      return { kind, failure: failure(code, detail, isObject(data) ? { ...data } : undefined) };
    }
    default:
      return unreachable(kind);
  }
}
