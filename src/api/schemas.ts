import * as z from 'zod';
import { hasKeyIfInOrder, inOrderRule, isTag, protoRule, tagRule } from '../state/input-rules.ts';
import { httpUrl } from './url-schema.ts';
import { baggagePattern, maxBaggageLength } from '../core/baggage.ts';
import { namePattern, nodeId, taskId, taskIdPattern } from '../core/ids.ts';
import { compact } from '../core/object-of.ts';
import {
  defaultTtlMs,
  isReachableKey,
  attemptTimeoutMs,
  dayMs,
  keyTtlMs,
  leaseMs,
  maxAfter,
  maxAhead,
  maxAmount,
  maxAttempts,
  maxBackoffFactor,
  maxBackoffMs,
  maxConcurrency,
  maxDelayMs,
  maxErrorLength,
  maxRestMs,
  maxStackLength,
  maxKeyChanges,
  maxKeyLength,
  maxLabelLength,
  maxNameLength,
  maxNoteLength,
  maxOutputBytes,
  maxProgress,
  maxProgressNoteLength,
  maxSealedLength,
  maxShareLength,
  maxShares,
  maxSoftTtlMs,
  maxTags,
  maxValueLength,
  maxWeight,
  softTtlRule,
  taskLabels,
  traceparentPattern,
  ttlMs,
  unitPattern,
} from '../state/bounds.ts';
import { maxOutputOffset } from '../wire/output.ts';
import { areOfDifferentKeys, changeRule, isOneChange } from '../state/commands/transact-keys.ts';
import { scopes } from '../state/tokens.ts';
import { maxUnits } from '../tasks/limits.ts';
import { taskStates } from '../tasks/task.ts';
import { maxBroadcastLength, maxGuardedPayloadLength, maxSubjectLength } from '../wire/limits.ts';

/** Longest wait of a blocking read. */
const maxWaitMs = 60_000;

const name = z.string().regex(namePattern, `must match ${namePattern.source}`);
const taskName = z.string().regex(taskIdPattern, `must match ${taskIdPattern.source}`);
/** A type, capability, swarm or group. */
const tag = z.string().refine(isTag, { error: tagRule, abort: true }).describe(tagRule);
/** A swarm or group, whose name is a segment of paths. */
const pathTag = tag.refine(isReachableKey, 'no URL can name this swarm or group');
const tags = z.array(tag).max(maxTags);
const index = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER);

/** `30s`, `500ms`, `1m` or a number of milliseconds. */
const durationText = z.string().regex(/^\d{1,9}(ms|s|m)?$/, 'must be a duration like 30s, 500ms or 1m');
const msOf = (text: string): number =>
  Number.parseInt(text, 10) * (text.endsWith('ms') ? 1 : text.endsWith('s') ? 1000 : text.endsWith('m') ? 60_000 : 1);
/** Longer waits are reduced to a minute. */
const duration = durationText.transform((text) => Math.min(msOf(text), maxWaitMs));

const count = (max: number) =>
  z
    .string()
    .regex(/^\d{1,16}$/, 'must be a whole number')
    .transform(Number)
    .pipe(z.number().int().min(0).max(max));

const list = z
  .string()
  .max(16_384)
  .transform((text) => text.split(',').filter((item) => item !== ''))
  .pipe(tags);

const consistency = z.enum(['linearizable', 'leader', 'local']).default('linearizable');
const limit = count(1000).pipe(z.number().min(1)).default(100).describe('1 to 1000; default 100');
const cursor = z.string().max(2048).optional();

/** For the schemas of other files. */
export const schemaParts = { name, taskName, tag, pathTag, tags, index, consistency, limit, cursor };

export const readQuery = z.strictObject({ consistency });
/** For a node's own view, which clients also need when there is no quorum. */
const viewed = z.enum(['linearizable', 'leader', 'local']).default('local');
export const viewQuery = z.strictObject({ consistency: viewed });
export const maxAgeQuery = z.strictObject({
  maxAge: durationText.transform(msOf).describe("read this node's state if it is at most this old, otherwise linearizably"),
});
export const noQuery = z.strictObject({});
export const emptyBody = z.strictObject({}).optional();
export const readyQuery = z.strictObject({ verbose: z.string().optional() });

const key = z.string().min(1).max(maxKeyLength).refine(isReachableKey, 'no URL can name this key');
const keyValue = z.string().max(maxValueLength);
export const keyParams = z.strictObject({ '*': key });
export const keyTtl = z
  .int()
  .min(keyTtlMs.min)
  .max(keyTtlMs.max)
  .describe('it is deleted once it was neither written nor renewed for this long');
export const keyBody = z.strictObject({ value: keyValue, ifVersion: index.optional(), ttlMs: keyTtl.optional() });
const keyChange = z
  .strictObject({ key, value: keyValue.optional(), delete: z.boolean().default(false), ifVersion: index.optional() })
  .refine(isOneChange, changeRule);
export const transactionBody = z.strictObject({
  changes: z.array(keyChange).min(1).max(maxKeyChanges).refine(areOfDifferentKeys, 'each key may be named once'),
});
export const keyQuery = z.strictObject({ consistency, index: count(Number.MAX_SAFE_INTEGER).optional(), wait: duration.default(30_000) });
export const keyDeleteQuery = z.strictObject({ ifVersion: count(Number.MAX_SAFE_INTEGER).optional() });
export const keyListQuery = z.strictObject({ consistency, prefix: z.string().max(maxKeyLength).default(''), limit, cursor });

/** An object with at most so many names. */
export const recordOf = <Value extends z.ZodType>(most: number, what: string, names: z.ZodString, value: Value) =>
  z.preprocess((given, context) => {
    if (typeof given !== 'object' || given === null) return given;
    // `z.record` silently drops this name.
    if (Object.hasOwn(given, '__proto__')) context.addIssue(protoRule);
    // Count them first, because `z.record` checks and describes each of a hundred thousand labels.
    if (Object.keys(given).length > most) context.addIssue(`at most ${most} ${what}`);
    return given;
  }, z.record(names, value).overwrite(compact));

const labels = recordOf(maxTags, 'labels', z.string().min(1).max(maxLabelLength), z.string().max(maxKeyLength));
export const taskLabelsBody = recordOf(taskLabels.most, 'labels', z.string().min(1).max(taskLabels.name), z.string().max(taskLabels.value));
const usage = recordOf(maxUnits, 'units', z.string().regex(unitPattern), z.number().min(0).max(maxAmount))
  .optional()
  .describe('totals of this attempt so far, by unit');
const withinMs = z.number().int().min(0).max(dayMs).optional().describe('after this time, the tasks that are still held go to others');

export const idParams = z.strictObject({ id: name });
export const taskParams = z.strictObject({ id: taskName });
export const agentBody = z
  .strictObject({
    capabilities: tags,
    swarms: z.array(pathTag).max(maxTags).default([]),
    concurrency: z.number().int().min(1).max(maxConcurrency).default(1),
    ahead: z.number().int().min(0).max(maxAhead).optional().describe('tasks that it may claim beyond its concurrency'),
    weight: z.number().int().min(1).max(maxWeight).default(1),
    labels: labels.default({}),
    ttlMs: z.number().int().min(ttlMs.min).max(maxSoftTtlMs).default(defaultTtlMs).describe(softTtlRule),
    role: z.enum(['primary', 'backup']).optional(),
    group: pathTag.optional(),
    soft: z.boolean().optional().describe('it keeps a task beyond its lease for as long as nothing else could use it'),
    queues: z.array(name).min(1).max(maxTags).optional().describe('it gets only tasks of these queues'),
    resumes: index.optional().describe('the last generation of this process: it then yields to a later process, and keeps its drain'),
  })
  .refine((agent) => agent.soft === true || agent.ttlMs <= ttlMs.max, { error: softTtlRule, path: ['ttlMs'] });
/** With a generation, only that registration is drained or removed. */
export const drainBody = z.strictObject({ generation: index.optional(), withinMs }).default({});
export const swarmDrainBody = z.strictObject({ withinMs }).default({});
export const deregisterQuery = z.strictObject({ generation: count(Number.MAX_SAFE_INTEGER).optional() });
export const heartbeatBody = z.strictObject({
  generation: index,
  status: z.enum(['available', 'busy', 'draining']).optional(),
  load: z.number().min(0).max(1e9).optional(),
  latencyMs: z.number().min(0).max(1e9).optional(),
  successRate: z.number().min(0).max(1).optional(),
  seq: index.optional().describe('number of the newest state of its group that the agent has'),
});
export const agentsQuery = z.strictObject({
  consistency,
  all: list.default([]),
  any: list.default([]),
  none: list.default([]),
  swarm: tag.optional(),
  status: z.enum(['available', 'busy', 'draining', 'suspect', 'down']).optional(),
  limit,
  cursor,
});
export const claimBody = z.strictObject({
  generation: index,
  max: z.number().int().min(1).max(256).default(1),
  waitMs: z.number().int().min(0).max(30_000).default(0),
  types: tags.optional().describe('all types if it is absent, and none if it is empty'),
  task: taskName.optional().describe('takes this very task, at once or not at all'),
});

export const swarmsQuery = z.strictObject({ consistency, limit, cursor });
export const swarmParams = z.strictObject({ name: pathTag });
const message = z
  .unknown()
  .refine((given) => given !== undefined, 'is missing')
  .transform((given) => JSON.stringify(given))
  .pipe(z.string().max(maxBroadcastLength, `must have at most ${maxBroadcastLength} characters of JSON`));
export const broadcastBody = z.strictObject({ message });
export const deltaBody = z.strictObject({ fence: index, seq: index, data: message });

export const taskBody = z.strictObject({
  id: taskName.optional(),
  type: tag,
  payload: z
    .unknown()
    .optional()
    .transform((payload) => payload ?? null),
  requires: tags.default([]),
  swarm: tag.optional(),
  priority: z.number().int().min(0).max(9).optional().describe("highest first; by default the queue's, which is 0"),
  maxAttempts: z.number().int().min(1).max(maxAttempts).optional().describe("by default the queue's, which is 3"),
  leaseMs: z.number().int().min(leaseMs.min).max(leaseMs.max).optional().describe("by default the queue's, which is 10000"),
  deadlineMs: z.number().int().min(1).max(maxDelayMs).optional(),
  attemptTimeoutMs: z
    .int()
    .min(attemptTimeoutMs.min)
    .max(attemptTimeoutMs.max)
    .optional()
    .describe("an attempt fails after this long; by default the queue's, which is none"),
  delayMs: z.number().int().min(0).max(maxDelayMs).default(0),
  startAt: z.iso.datetime({ offset: true }).optional().describe('the time of the first attempt, in place of delayMs'),
  backoff: z
    .strictObject({
      baseMs: z.number().int().min(0).max(maxBackoffMs),
      factor: z.number().min(1).max(maxBackoffFactor),
      maxMs: z.number().int().min(0).max(maxBackoffMs),
    })
    .optional()
    .describe("by default the queue's, which is 1 s, doubled up to a minute"),
  queue: name.optional().describe('by default that of the first rule that fits, or `default`'),
  title: z.string().min(1).max(maxNoteLength).optional(),
  labels: taskLabelsBody.optional(),
  after: z
    .array(taskName.transform(taskId))
    .max(maxAfter)
    .optional()
    .describe('tasks that must succeed first: existing ones, or earlier items'),
  afterFailure: z.enum(['wait', 'cancel', 'run']).optional().describe('what to do if one of them fails; by default wait'),
  approval: z.enum(['person', 'vote']).optional(),
  key: z.string().min(1).max(maxNameLength).optional().describe('of the tasks of a queue with one key, one runs at a time'),
  inOrder: z.boolean().optional().describe('also waits for all older tasks with its key'),
  correlation: z.string().min(1).max(maxNameLength).optional(),
  traceparent: z.string().regex(traceparentPattern, 'must be in the form of W3C Trace Context').optional(),
  baggage: z.string().max(maxBaggageLength).regex(baggagePattern, 'must be in the form of W3C Baggage: name=value,name=value').optional(),
});
const checkedTask = taskBody.refine(hasKeyIfInOrder, { path: ['inOrder'], error: inOrderRule });
export const tasksBody = z.union([z.array(checkedTask).max(1000), checkedTask]);
export const submitQuery = z.strictObject({ wait: duration.optional().describe('how long to wait while the queue has no room') });
export const gateBody = z.strictObject({
  open: z.boolean().describe('false cancels the task'),
  by: z.string().min(1).max(maxNameLength).optional().describe("the person's name, for the history"),
  reason: z.string().min(1).max(maxNoteLength).optional(),
});
export const taskQuery = z.strictObject({ consistency, wait: duration.optional() });
export const tasksQuery = z.strictObject({
  consistency,
  order: z.enum(['oldest', 'newest']).default('oldest').describe('which tasks come first'),
  state: z.enum(taskStates).optional(),
  prefix: taskName.optional().describe('the beginning of their ids'),
  type: tag.optional(),
  agent: name.optional(),
  queue: name.optional(),
  correlation: z.string().min(1).max(maxNameLength).optional(),
  limit,
  cursor: z
    .string()
    .regex(/^\d{1,16}(\.\d{1,10})?$/, 'must be the cursor of a page')
    .transform(Number)
    .optional(),
});
/** Only dead tasks can be deleted. */
export const purgeQuery = z.strictObject({ state: z.literal('dead'), type: tag.optional(), queue: name.optional() });
export const completeBody = z.strictObject({
  fence: index,
  result: z
    .unknown()
    .optional()
    .transform((result) => result ?? null),
  usage,
});
export const failBody = z.strictObject({
  fence: index,
  error: z.string().max(maxErrorLength),
  stack: z.string().max(maxStackLength).optional().describe('of the error, with its causes'),
  retryable: z.boolean().default(true),
  usage,
});
export const releaseBody = z.strictObject({
  fence: index,
  usage,
  to: tag.optional().describe('a capability that the next agent must have, or agent:NAME for one agent'),
  begun: z.boolean().default(true).describe('false if the agent has not touched the task: then it costs no reserve of a budget'),
  rest: z
    .strictObject({ reason: z.string().min(1).max(maxNoteLength), forMs: z.int().min(0).max(maxRestMs).optional() })
    .optional()
    .describe("the agent can't work: the release costs nothing, and the agent gets no task for `forMs`, or else for a growing time"),
});
export const taskHeartbeatBody = z
  .strictObject({
    fence: index,
    progress: z.number().min(-maxProgress).max(maxProgress).optional(),
    note: z.string().max(maxProgressNoteLength).optional().describe('words about the progress; volatile, like that'),
    output: z
      .strictObject({
        text: z.string().max(maxOutputBytes),
        offset: index
          .max(maxOutputOffset)
          .optional()
          .describe('bytes of UTF-8 that the attempt wrote before; with it, a repeat counts once'),
      })
      .optional()
      .describe('new output of this attempt; volatile'),
    usage,
  })
  .refine(({ note, progress }) => note === undefined || progress !== undefined, { path: ['note'], error: 'needs progress' });

/** The certificate file of a vote, or only its field `certificate`. */
const certificate = z
  .union([z.string(), z.looseObject({ certificate: z.string() })])
  .transform((value) => (typeof value === 'string' ? value : value.certificate))
  .pipe(z.base64());
export const decisionBody = z.strictObject({
  certificate,
  subject: z.string().min(1).max(maxSubjectLength).optional(),
  payload: z.string().max(maxGuardedPayloadLength).default(''),
});
export const decisionsQuery = z.strictObject({
  consistency,
  kind: name.optional(),
  subject: z.string().max(maxSubjectLength).optional(),
  limit,
  cursor: count(Number.MAX_SAFE_INTEGER).optional(),
});
/** The id of an Ed25519 key in libp2p's text form. */
const peerId = z.string().regex(/^12D3KooW[1-9A-HJ-NP-Za-km-z]{44}$/, 'must be the peer id of an Ed25519 key');

const keyText = z.string().regex(/^[\w-]{43}$/, 'must be 32 bytes in base64url');
/** Clients seal the value: a node never gets it. */
export const secretBody = z.strictObject({
  after: index,
  commits: z.array(keyText).min(2).max(maxShares).describe('commitments to the key; as many shares open it'),
  ciphertext: z.base64url().min(1).max(maxSealedLength),
  shares: z
    .array(
      z.strictObject({
        node: peerId.transform(nodeId),
        generation: index,
        sealed: z.base64url().max(maxShareLength),
      }),
    )
    .max(maxShares),
});

function hasPort(peer: string): boolean {
  const port = Number(peer.slice(peer.lastIndexOf(':') + 1));
  return port >= 1 && port <= 65_535;
}

const memberFields = {
  nodeId: peerId,
  name,
  http: httpUrl,
  peer: z
    .string()
    .max(maxKeyLength)
    .regex(/^[^\s:]+:\d{1,5}$|^\[[^\s\]]+\]:\d{1,5}$/, 'must be host:port')
    .refine(hasPort, 'must have a port from 1 to 65535'),
  labels: labels.optional(),
};
/** A spare is a learner that may replace a lost voter. */
const memberRole = z.enum(['voter', 'spare', 'learner']).default('voter');
export const memberBody = z.strictObject({
  nodeId: memberFields.nodeId,
  name: memberFields.name.optional(),
  http: memberFields.http.optional(),
  peer: memberFields.peer.optional(),
  labels: memberFields.labels,
  role: memberRole,
  replaces: name.optional(),
  certificate: certificate.optional(),
});
export const exchangeBody = z.strictObject({
  old: name,
  new: name,
  role: z.enum(['spare', 'learner']).default('spare'),
  certificate: certificate.optional(),
});
export const removalBody = z.strictObject({ certificate: certificate.optional() }).optional();
export const leaveBody = z
  .strictObject({ certificate: certificate.optional(), force: z.boolean().default(false) })
  .default({ force: false });
/** 32 or 64 bytes. */
const base64 = z.string().regex(/^[\w-]{43}([\w-]{43})?$/, 'must be base64url of a key or signature');
export const joinBody = z.strictObject({
  ...memberFields,
  role: memberRole,
  cells: z.string().max(64).optional().describe('The part of the token that identifies the voters of the other cells.'),
  tokenKey: base64,
  tokenSignature: base64,
  signature: base64,
});
export const tokenBody = z
  .strictObject({
    ttlMs: z
      .number()
      .int()
      .min(1000)
      .max(30 * dayMs)
      .default(3_600_000),
  })
  .default({ ttlMs: 3_600_000 });
/** Also the part of a WebSocket's subprotocol, which has fewer characters than other names. */
const tokenId = z.string().regex(/^[\w.-]{1,64}$/, 'must be 1 to 64 letters, digits and . _ -');
export const clientTokenBody = z
  .strictObject({
    id: tokenId.optional(),
    scopes: z
      .array(z.enum(scopes))
      .min(1)
      .refine((given) => new Set(given).size === given.length, 'names a scope twice'),
    agents: z.string().min(1).max(maxNameLength).optional().describe('names of agents, in which * stands for any text'),
    swarm: tag.optional(),
    keys: z.string().min(1).max(maxKeyLength).optional().describe('prefix of keys'),
    ttlMs: z.number().int().min(1000).max(maxDelayMs).optional(),
  })
  .refine(({ scopes: given, agents, swarm, keys }) => !given.includes('admin') || (agents ?? swarm ?? keys) === undefined, {
    path: ['scopes'],
    error: 'admin is for everything: leave out agents, swarm and keys, or choose other scopes',
  });
export const tokenParams = z.strictObject({ id: tokenId });
export const copiedTokenBody = clientTokenBody.safeExtend({
  hash: z.string().regex(/^[0-9a-f]{64}$/, 'must be a SHA-256 in hexadecimal digits'),
});
export const rosterQuery = z.strictObject({ nonce: z.string().min(16).max(128) });
export const memberParams = z.strictObject({ nodeId: name });
export const upgradeBody = z.strictObject({ without: z.array(name).max(maxTags).optional() }).optional();
export const transferBody = z.strictObject({ to: name.optional() }).optional();

const voteId = z
  .string()
  .regex(/^[0-9a-f]{64}(\.\d{1,4})?$/, 'must be a vote id: 64 hexadecimal digits, followed by .K for item K of several');
const bytesUpTo = (max: number) =>
  z
    .string()
    .min(1)
    .refine((text) => Buffer.byteLength(text) <= max, `at most ${max} bytes`);
export const voteParams = z.strictObject({ id: voteId });
const voteBody = z.strictObject({
  subject: bytesUpTo(256),
  kind: bytesUpTo(64).default('decision'),
  payload: z.unknown().optional(),
  options: z
    .array(bytesUpTo(64))
    .min(2)
    .max(8)
    .refine((options) => new Set(options).size === options.length, 'options must be distinct')
    .default(['approve', 'reject']),
  minSupport: z.number().int().min(1).max(128).optional(),
  timeoutMs: z.number().int().min(100).max(604_800_000).default(5000),
  validMs: z
    .number()
    .int()
    .min(1000)
    .max(365 * dayMs)
    .default(dayMs),
  bundle: z.boolean().default(true),
  wait: z.number().int().min(0).max(maxWaitMs).optional(),
});
export const votesBody = z.union([z.array(voteBody).max(1000), voteBody]);
export const ballotBody = z.strictObject({ choice: bytesUpTo(64) });
export const voteQuery = z.strictObject({ consistency: viewed, wait: duration.optional() });
export const historyQuery = z.strictObject({ consistency: viewed, limit: count(1000).pipe(z.number().min(1)).optional() });
export const votesQuery = z.strictObject({ consistency: viewed, cursor: voteId.optional(), limit });

export const auditQuery = z.strictObject({ after: count(Number.MAX_SAFE_INTEGER).default(0) });

export const eventsQuery = z.strictObject({
  from: count(Number.MAX_SAFE_INTEGER).optional(),
  kinds: z
    .string()
    .transform((text) => text.split(',').filter((kind) => kind !== ''))
    .pipe(
      z.array(
        z.enum([
          'task',
          'agent',
          'vote',
          'partition',
          'member',
          'key',
          'divergence',
          'autopilot',
          'decision',
          'queue',
          'seat',
          'breaker',
          'row',
          'message',
          'reservation',
        ]),
      ),
    )
    .default([]),
});

export type TaskRequest = z.infer<typeof taskBody>;
export type VoteBody = z.infer<typeof voteBody>;
