import * as z from 'zod';
import { failureCodes } from '../core/errors.ts';
import { scopes } from '../state/tokens.ts';
import { taskStates } from '../tasks/task.ts';

// Schemas of the routes' responses, for the OpenAPI document. The test suite validates every response against them
// (test/api/described.ts).

const index = z.int().min(0).describe('a log index');
const ms = z.number();
const text = z.string();
const node = z.string().describe('id or name of a node');

/** Names a schema, so that generated clients have a type of that name. */
const named = <T extends z.ZodType>(id: string, schema: T): T => schema.meta({ id });

const missingCells = z
  .array(z.object({ cell: z.int(), code: text, detail: text }))
  .optional()
  .describe('cells that did not answer; their items lack');

const listOf = <T extends z.ZodType>(item: T) => z.object({ items: z.array(item) });
/** A page may be empty and still have a cursor: later pages may have items. */
const pageOf = <T extends z.ZodType>(item: T) =>
  z.object({
    items: z.array(item),
    cursor: text.optional().describe('pass it to get the next page; absent on the last one'),
    missingCells,
  });

/** For the schemas of other files. */
export const answerParts = { index, named, listOf, pageOf };

export const problemAnswer = named(
  'Problem',
  z.looseObject({ type: text, title: text, status: z.int(), code: text, detail: text }).describe('problem details (RFC 9457)'),
);

const check = z.object({ name: text, ok: z.boolean(), detail: text });
export const healthAnswer = named('Health', z.object({ status: z.literal('ok'), checks: z.array(check).optional() }));

const member = named(
  'Member',
  z.object({
    nodeId: text,
    name: text,
    http: text,
    peer: text,
    voter: z.boolean(),
    labels: z.record(text, text).optional(),
    spare: z.boolean().optional(),
  }),
);
export const membersAnswer = listOf(member);
export const tokenAnswer = z.object({ token: text, ttlMs: ms });
const roster = z.object({ index, members: z.array(member) });
export const rosterAnswer = z.object({ roster, by: text, signature: text });
export const joinedAnswer = rosterAnswer.extend({
  genesis: z.looseObject({ version: z.literal(1), clusterId: text }),
  cells: z
    .array(z.object({ clusterId: text, voters: z.array(z.object({ nodeId: text, http: text, first: text.optional() })) }))
    .optional()
    .describe('the voters of all cells, if there are several'),
});
export const leftAnswer = z.object({ name: text, removed: z.boolean().describe('false if it stops although it is still a member') });
export const transferAnswer = z.object({ leader: node });

export const partitionState = z.enum(['healthy', 'suspect', 'majority', 'minority', 'no_quorum', 'healing']);
const logChain = z.object({
  index,
  chain: text,
  divergence: z
    .object({
      odd: z.enum(['self', 'peers', 'unclear']),
      detail: text,
      isDiverged: z.boolean(),
      agreeing: z.array(text),
      differing: z.array(z.object({ nodeId: text, index, own: text.nullable(), theirs: text })),
    })
    .nullable(),
  equivocations: z.array(z.object({ nodeId: text, index, heads: z.array(z.object({ chain: text, signature: text })) })),
});
export const statusAnswer = named(
  'Status',
  z.object({
    nodeId: text,
    name: text,
    clusterId: text,
    cell: z.object({ number: z.int(), of: z.int() }).optional().describe('absent if the cluster has one cell'),
    version: text,
    role: z.enum(['leader', 'follower', 'candidate', 'learner']),
    term: z.int(),
    leader: z.object({ nodeId: text, http: text }).nullable(),
    commitIndex: index,
    appliedIndex: index,
    members: z.array(member),
    removed: z.boolean(),
    isDraining: z.boolean().optional().describe('present while the node sends its clients away before it stops'),
    isCatchingUp: z.boolean().optional().describe('present while the node is not ready because it lacks entries'),
    partition: z.object({
      state: partitionState,
      reachable: z.array(text),
    }),
    durability: z.literal('sync'),
    lost: z
      .enum(['store', 'log'])
      .nullable()
      .describe('what the node lost from its disk, until it is repaired; without its store it cannot vote, without its log it cannot lead'),
    httpHost: text.describe('the address on which the client port listens'),
    isOperatorAdmin: z.boolean().optional().describe('present while the node runs with operator-admin'),
    chaos: z
      .object({ allowed: z.boolean(), faults: z.array(z.object({ kind: text, detail: text, leftMs: ms.nullable() })) })
      .describe('faults that were put on this node on purpose'),
    hasGuardLapsed: z.boolean().describe('guarded voters have become fewer than 4, so their changes need no vote'),
    mayVote: z.boolean().describe('takes part in Byzantine votes'),
    logEnd: z.object({ index, term: z.int() }).describe('last entry of its log, or of the lost log'),
    disk: z.object({
      freeBytes: z.number(),
      neededBytes: z.number(),
      isShort: z.boolean(),
      isHung: z.boolean().optional().describe('present while a write takes longer than a request may'),
      damage: text.nullable().describe('damage that a check found in the store, until the node starts again'),
      damagedStores: z.int().describe('damaged stores that were replaced and are kept beside the store'),
    }),
    logChain,
    region: text.nullable(),
    zone: text.nullable(),
    stateVersion: z.int(),
    audit: z
      .object({ index, hash: text, knows: z.int(), equal: z.array(text), differing: z.array(text), silent: z.array(text) })
      .nullable()
      .describe('result of the latest comparison of states, by node id'),
  }),
);
export const upgradeAnswer = named(
  'Upgrade',
  z.object({
    version: z.int(),
    members: z.array(z.object({ nodeId: text, name: text, knows: z.int(), holds: z.boolean(), hasVoted: z.boolean() })),
  }),
);

export const indexAnswer = z.object({ index });
const key = named('Key', z.object({ key: text, value: text, version: index, ttlMs: ms.optional() }));
export const keyAnswer = key;
export const keysAnswer = pageOf(key);
export const writtenKeyAnswer = z.object({ key: text, version: index, index });

export const seatCheckpoint = z
  .object({ seq: z.int(), digest: text, ref: text })
  .describe('an heir with an older state must load `ref` first');
const seat = named(
  'Seat',
  z.object({ holder: text.nullable(), fence: z.int(), isHolder: z.boolean(), checkpoint: seatCheckpoint.optional() }),
);
export const registeredAnswer = z.object({ id: text, generation: z.int(), index, heartbeatMs: ms, seat: seat.optional() });
export const drainedAnswer = z.object({ agents: z.array(text), index });
export const agentChangeAnswer = z.object({ id: text, index });
const agent = named(
  'Agent',
  z.object({
    id: text,
    generation: z.int(),
    capabilities: z.array(text),
    swarms: z.array(text),
    status: z.enum(['available', 'busy', 'draining', 'suspect', 'down']),
    node,
    load: z.number().optional().describe('number of tasks that it holds; `reported.load` is from its heartbeat'),
    lastSeenMs: ms.nullable(),
    heardBy: node.nullable(),
    role: z.enum(['primary', 'backup']).optional(),
    group: text.optional(),
    cells: z.array(z.int()).optional().describe('the cells from which it takes tasks, if there are several'),
    missingCells,
    concurrency: z.int(),
    weight: z.int(),
    labels: z.record(text, text),
    ttlMs: ms,
    reported: z.object({
      status: text.optional(),
      load: z.number().optional(),
      latencyMs: ms.optional(),
      successRate: z.number().optional(),
    }),
    reportedMs: ms.nullable(),
    breaker: z
      .object({ state: z.enum(['closed', 'open', 'half-open', 'ignored']), failures: z.int(), trialAt: z.iso.datetime().optional() })
      .optional()
      .describe('absent unless its last attempt failed; ignored while most agents have an open one'),
    soft: z.boolean().optional(),
    queues: z.array(text).optional(),
    rest: z.object({ reason: text, until: z.iso.datetime() }).optional().describe("it has said that it can't work, and gets no tasks"),
    drainEndsAt: z.iso.datetime().optional(),
    learned: z
      .array(z.object({ type: text, factor: z.number(), attempts: z.number() }))
      .optional()
      .describe('cost of its attempts relative to the mean of their type; not in lists'),
    evidence: z
      .object({
        noticedBy: node.nullable(),
        measure: text,
        silenceMs: ms.nullable(),
        boundMs: ms,
        patience: z.number().nullable(),
        ageMs: ms,
      })
      .optional(),
  }),
);
export const agentAnswer = agent;
export const agentsAnswer = pageOf(agent);
export const swarmsAnswer = pageOf(named('Swarm', z.object({ name: text, agents: z.int(), up: z.int() })));
export const broadcastAnswer = z.object({ delivered: z.int(), reachable: z.int() });
const agentCommand = named(
  'AgentCommand',
  z.union([
    z.object({ type: z.literal('cancel'), taskId: text }),
    z.object({ type: z.literal('vote'), id: text, kind: text, subject: text, payloadDigest: text, options: z.array(text) }),
    z.object({ type: z.literal('message'), swarm: text, message: z.unknown() }),
    z.object({ type: z.literal('state'), group: text, fence: z.int(), seq: z.int(), data: z.unknown() }),
  ]),
);
export const heartbeatAnswer = z.object({
  ttlMs: ms,
  commands: z.array(agentCommand),
  seat: seat.optional(),
  drain: z.object({ withinMs: ms.optional() }).optional(),
});
export const claimedAnswer = named(
  'ClaimedTask',
  z.object({
    taskId: text,
    type: text,
    payload: z.unknown(),
    attempt: z.int(),
    fence: z.int(),
    leaseMs: ms,
    deadlineMs: ms.optional(),
    attemptTimeoutMs: ms.optional().describe('the time that is left for this attempt'),
    mustBegin: z.boolean(),
    queue: text.optional().describe('absent for the queue default'),
    correlation: text.optional(),
    traceparent: text.optional(),
    baggage: text.optional(),
    after: z
      .array(z.object({ id: text, state: z.enum(taskStates), result: z.unknown().optional(), omitted: z.literal(true).optional() }))
      .optional()
      .describe('its predecessors; a result that would make all of them longer than 64 KiB is `omitted`: read its task'),
  }),
);
export const claimAnswer = listOf(claimedAnswer);

const state = z.enum(taskStates);
const closedGate = named(
  'ClosedGate',
  z.object({
    gate: text,
    detail: text,
    next: text.optional().describe('the command that opens it'),
    or: text.optional().describe('another one'),
  }),
);
const taskFields = {
  id: text,
  type: text,
  state,
  attempt: z.int(),
  fence: z.int().optional(),
  agent: text.optional(),
  result: z.unknown().optional(),
  error: text.optional(),
  stack: text.optional().describe('of the error, with its causes'),
  attemptTimeoutMs: ms.optional(),
  requires: z.array(text),
  swarm: text.optional(),
  queue: text,
  title: text.optional(),
  labels: z.record(text, text).optional(),
  after: z.array(text).optional(),
  afterFailure: z.enum(['wait', 'cancel', 'run']).optional(),
  approval: z.enum(['person', 'vote']).optional(),
  approvalPayload: text.optional().describe('payload of the vote of the kind task-approve that approves it'),
  key: text.optional(),
  inOrder: z.boolean().optional(),
  correlation: text.optional(),
  traceparent: text.optional(),
  baggage: text.optional(),
  usage: z.record(text, z.number()).optional().describe('of its newest attempt'),
  waitsFor: z.array(closedGate).optional().describe('the closed gates of a waiting task; the gate agent is not in lists'),
  blocks: z.array(text).optional().describe('the first 1000 tasks that wait for it; not in lists'),
  failedBefore: z.array(text).optional().describe('the failed predecessors that it waits for; not in lists'),
  behind: z.int().optional().describe('ready tasks of its queue, type and requirements that are before it, up to 1000; not in lists'),
  priority: z.int(),
  maxAttempts: z.int(),
  leaseMs: ms,
  backoff: z.object({ baseMs: ms, factor: z.number(), maxMs: ms }),
  payload: z.unknown(),
  progress: z.number().optional(),
  note: text.optional().describe("the agent's words about its progress; volatile, like that"),
  createdIndex: index,
  retriedIndex: index.optional().describe('when it was last retried after its end'),
  position: text.optional().describe('in the list of one of several cells: the cursor after this task'),
  createdAt: z.iso.datetime(),
  assignedAt: z.iso.datetime().optional().describe('since when its agent holds it'),
  endedAt: z.iso.datetime().optional(),
  deadlineAt: z.iso.datetime().optional(),
  notBeforeAt: z.iso.datetime().optional().describe('the next attempt waits until then, after a delay or a failure'),
  checkpoint: z.object({ seq: z.int(), digest: text, ref: text }).optional(),
  history: z.array(
    z.object({
      index,
      state,
      agent: text.optional(),
      reason: text.optional(),
      by: text.optional().describe('id of the token'),
      note: text.optional(),
    }),
  ),
};
const task = named('Task', z.object(taskFields));
/** The fields that a schedule gives its tasks. */
export const scheduledTask = z
  .object({ ...taskFields, delayMs: ms, deadlineMs: ms })
  .omit({ id: true, state: true, attempt: true, history: true })
  .partial()
  .required({ type: true });
export const taskAnswer = task;
export const tasksAnswer = pageOf(task);
export const taskChangeAnswer = named(
  'TaskChange',
  z.object({ id: text, state, index, created: z.literal(false).optional().describe('in a list: the same task was submitted before') }),
);
const refusal = named('Refusal', z.object({ id: text.optional(), code: z.enum(failureCodes), detail: text }));
export const submittedAnswer = z.union([
  z.object({ ...taskFields, index }).describe('the same task was submitted before'),
  taskChangeAnswer,
  listOf(z.union([taskChangeAnswer, refusal])).describe('for an array: one item for each task, in the same order'),
]);
export const purgedAnswer = z.object({ purged: z.int() });
export const taskHeartbeatAnswer = z.object({ leaseMs: ms, cancelRequested: z.boolean() });

export const decisionsAnswer = pageOf(
  named(
    'Decision',
    z.object({
      proposal: text,
      kind: text,
      subject: text,
      payloadDigest: text,
      epoch: z.int(),
      proposer: z.int(),
      proposerSeq: z.int(),
      index,
      ts: ms,
    }),
  ),
);
export const badGuardsAnswer = listOf(z.object({ leader: node, term: z.int(), index, detail: text, seenMs: ms }));
export const epochAnswer = named(
  'Epoch',
  z.object({
    format: z.literal('quorate-epochs/1'),
    cluster: text,
    epoch: z.int(),
    members: z.array(text),
    guarded: z.boolean(),
    links: z.array(z.object({ configuration: text, certificate: text.nullable() })),
  }),
);
const chain = text.describe('hash chain up to this index, hexadecimal');
export const auditAnswer = z.object({
  renewals: z.array(index).describe('the entries that began an epoch with the same members'),
  clusterId: text,
  after: z.object({ index, chain }),
  entries: z.array(z.object({ index, term: z.int(), kind: text, count: z.int(), data: text.describe('base64'), chain })),
  heads: z.array(z.object({ node, index, chain, signature: text.describe('base64') })),
  sessions: z.array(z.object({ id: index, by: text })).describe('the tokens of open sessions, unless there are no entries'),
});
export const writtenSecretAnswer = z.object({ name: text, version: index });
export const secretsAnswer = listOf(
  named('Secret', z.object({ name: text, version: index, sealed: z.boolean(), problem: text.nullable() })),
);
export const sealKeysAnswer = listOf(named('SealKey', z.object({ node, generation: z.int(), key: text, signature: text }))).extend({
  stateVersion: z.int(),
});
const handedShare = z.object({ node, sealed: text });
export const secretAnswer = z.union([
  z.object({
    name: text,
    version: index,
    after: index,
    value: z.object({
      commits: z.array(text),
      ciphertext: text,
      shares: z.array(z.object({ node, generation: z.int(), sealed: text })),
    }),
    openings: z.array(z.object({ proposal: text, to: text, untilTs: ms, shares: z.array(handedShare) })),
  }),
  z.object({ name: text, value: text, version: index, unlockedUntil: z.iso.datetime() }),
]);

const rights = {
  id: text.describe('names the token; not secret'),
  scopes: z.array(z.enum(scopes)),
  agents: text.optional(),
  swarm: text.optional(),
  keys: text.optional(),
};
export const clientTokenAnswer = z.object({ ...rights, token: text, ttlMs: ms.optional() });
export const clientTokensAnswer = listOf(
  z.object({
    ...rights,
    creator: text.optional().describe('id of the token that created it, or operator'),
    expires: z.iso.datetime().optional(),
  }),
);
export const anyAnswer = z.looseObject({});
