import type { AgentValues } from '../core/agent-values.ts';
import type { StateEvent } from '../tasks/events.ts';
import type { ClientOption, HandlerOption } from '../tasks/task-options.ts';
import type { TaskState } from '../tasks/task.ts';
import type { VoterMemory } from './link/voter-list.ts';

// Arguments and results of the client library. The results have the form that the HTTP contract defines.

export interface ClientTls {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export interface ClientOptions {
  /**
   * `http://host:port` of nodes. Without them, the client finds its nodes, token and certificates as the command line
   * does: in the QUORATE_ variables, the current context, or the cluster of `dev up`.
   */
  readonly endpoints?: readonly string[] | undefined;
  /** Name of a stored context, in place of `endpoints`. */
  readonly context?: string | undefined;
  /** By default the client learns the other voters, and uses them if all endpoints fail. False turns that off. */
  readonly learnVoters?: boolean | undefined;
  /** @internal For the command line, which has read the context itself. */
  readonly memory?: VoterMemory | undefined;
  /** Token of `quorate token create`, for clusters that ask for one. */
  readonly token?: string | undefined;
  /** For `https` endpoints: certificates in PEM to trust instead of the system's, and the client's own. */
  readonly tls?: ClientTls | undefined;
  /** Default timeout of a call in milliseconds; 10,000 when absent. */
  readonly timeoutMs?: number | undefined;
}

export interface CallOptions {
  /** Aborts the call with the code `aborted`. A write that was sent may still take effect. */
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds after which the call fails; `Infinity` for no limit. The client's `timeoutMs` when absent. */
  readonly timeoutMs?: number | undefined;
  /** For the calls of an agent that is registered in several cells (docs/deploy.md, "Cells"). Other calls ignore it. */
  readonly cell?: number | undefined;
}

export interface WriteOptions extends CallOptions {
  /** For a day, a repeat with the same key returns the first answer. */
  readonly idempotencyKey?: string | undefined;
}

export interface RegisteredOptions extends WriteOptions {
  /** From the answer to `register`. Another process may have registered the name since. */
  readonly generation?: number | undefined;
}

export type Consistency = 'linearizable' | 'leader' | 'local';

export interface ReadOptions extends CallOptions {
  /**
   * `linearizable` (the default): reflects every write acknowledged before the call. `leader`: the leader's state,
   * without confirming that it still leads. `local`: the state of the node that answers, however stale.
   */
  readonly consistency?: Consistency | undefined;
  /**
   * Makes it a `local` read that reflects every write acknowledged more than this long before the call. If the node's
   * state is older, the read is linearizable.
   */
  readonly maxAgeMs?: number | undefined;
}

export interface KeyRecord {
  readonly key: string;
  readonly value: string;
  /** Log index of the last write. Pass it as `ifVersion` to write only if the key hasn't changed since. */
  readonly version: number;
  /** Set if it expires. */
  readonly ttlMs?: number;
}

/** One change of a transaction. With neither `value` nor `delete` it only checks the version. */
export interface KeyChange {
  readonly key: string;
  readonly value?: string | undefined;
  readonly delete?: boolean | undefined;
  /** The version that the key must have; 0 if it must not exist. */
  readonly ifVersion?: number | undefined;
}

export interface TaskSubmission {
  /**
   * 1 to 128 letters, digits and `._:@-`, beginning with a letter or digit; random when absent. With an id of your own,
   * a repeated submission has no effect.
   */
  readonly id?: string | undefined;
  /** Selects the worker's handler. */
  readonly type: string;
  /** Any JSON value, up to 256 Ki characters; null when absent. */
  readonly payload?: unknown;
  /** Capabilities that an agent must have. */
  readonly requires?: readonly string[] | undefined;
  /** Only agents of this swarm may get the task. */
  readonly swarm?: string | undefined;
  /** The id of the only agent that may run the task. The task waits while that agent is away. */
  readonly to?: string | undefined;
  /** When absent, that of the first rule that fits, or `default`. It may have other defaults than those named here. */
  readonly queue?: string | undefined;
  readonly title?: string | undefined;
  /** Up to 16. Rules choose the queue by them. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Up to 256 tasks that must succeed first. They exist already, or come earlier in the same call. */
  readonly after?: readonly string[] | undefined;
  /** Decides if one of them fails. When absent, the task waits until that one is retried. */
  readonly afterFailure?: 'wait' | 'cancel' | 'run' | undefined;
  /** The task waits until a person, or a vote of the members, has approved it. */
  readonly approval?: 'person' | 'vote' | undefined;
  /** At this usage of the task, its retries and its children, all of them wait for a person: `{ usd: 5 }`. */
  readonly budget?: Usage | undefined;
  /** Of the tasks of a queue with one key, one runs at a time. */
  readonly key?: string | undefined;
  /** The task also waits for all older ones with its key. */
  readonly inOrder?: boolean | undefined;
  /** Capabilities. An agent of each gets a copy of the task, and the first success is its result. */
  readonly race?: readonly string[] | undefined;
  /** The race succeeds once so many different agents give equal answers. Otherwise it waits for `tasks.pick`. */
  readonly agree?: number | undefined;
  /** The fields that must be equal. The default is all fields of `answerSchema` but free text, or the whole answer. */
  readonly agreeOn?: readonly string[] | undefined;
  /** Both stay with the task, and reach its events and its handler. */
  readonly correlation?: string | undefined;
  readonly traceparent?: string | undefined;
  /** The vendors' state of that trace, in up to 512 characters. It reaches the handler and the task's spans. */
  readonly tracestate?: string | undefined;
  /** W3C Baggage of up to 1024 characters. It reaches the handler and the task's spans. */
  readonly baggage?: string | undefined;
  /** A template of up to 100,000 characters, in which `{{name}}` stands for that field of the payload. */
  readonly prompt?: string | undefined;
  /** JSON Schema of the result. The workers of `quorate agent run` check it; a handler of your own has to. */
  readonly answerSchema?: Readonly<Record<string, unknown>> | undefined;
  /** 0 to 9, the highest first; 0 when absent. */
  readonly priority?: number | undefined;
  /** Failed or lost attempts after which the task is `dead`; 3 when absent. */
  readonly maxAttempts?: number | undefined;
  /** Milliseconds that an agent may be silent before the task goes to another; 10,000 when absent. */
  readonly leaseMs?: number | undefined;
  /** Milliseconds from the submission after which the task is `expired`; none when absent. */
  readonly deadlineMs?: number | undefined;
  /** Milliseconds after which an attempt fails, and its handler's signal aborts; none when absent. */
  readonly attemptTimeoutMs?: number | undefined;
  /** Milliseconds before the task may start; 0 when absent. */
  readonly delayMs?: number | undefined;
  /** Delay before attempt n + 1: `min(maxMs, baseMs * factor^(n-1))`. When absent: 1 s, doubled up to a minute. */
  readonly backoff?: { readonly baseMs: number; readonly factor: number; readonly maxMs: number } | undefined;
}

export interface SubmitTaskOptions extends WriteOptions {
  /** While the task's queue has no room: fail with `overloaded` (the default), or try again until the timeout. */
  readonly whenFull?: 'wait' | 'refuse' | undefined;
}

/** The totals of an attempt so far, by unit: `{ usd: 0.12, tokens: 4000 }`. At most 4 units. */
export type Usage = Readonly<Record<string, number>>;

export interface ReportOptions extends WriteOptions {
  /** @internal Spares `complete` the work of serializing this result again. */
  readonly serialized?: { readonly result: unknown; readonly json: string | undefined };
  /** @internal The model that has given the result. */
  readonly model?: string | undefined;
  readonly usage?: Usage | undefined;
}

export interface FailOptions extends ReportOptions {
  /** The stack of the error, with its causes. It is cut to 8192 characters. */
  readonly stack?: string | undefined;
}

export interface ReleaseOptions extends ReportOptions {
  /** A capability that the next agent must have, or `agent:NAME` for one agent. */
  readonly to?: string;
  /** False if the agent has not touched the task, although it has renewed its lease. */
  readonly begun?: boolean;
  /** The agent can't work. The release costs nothing, and the agent rests as with `WorkerUnavailableError`. */
  readonly rest?: { readonly reason: string; readonly forMs?: number | undefined; readonly scope?: 'account' | 'agent' | undefined };
}

export interface DrainOptions extends RegisteredOptions {
  /** After this time, the tasks that the agent still holds go to others, without an attempt. */
  readonly withinMs?: number | undefined;
}

/** A gate that keeps a task from starting, and the command that opens it. */
export interface WaitReason {
  readonly gate: string;
  readonly detail: string;
  readonly next?: string;
  /** Another command that would open it. */
  readonly or?: string;
}

export interface TaskAnswer {
  readonly id: string;
  readonly state: TaskState;
  /** Log index of the write. */
  readonly index: number;
}

export interface SubmittedTask extends TaskAnswer {
  /** False if the same task had been submitted before. */
  readonly created: boolean;
}

export interface TaskRecord extends Pick<TaskSubmission, ClientOption> {
  readonly queue: string;
  /** Its batch, and its number in that, from 1. */
  readonly batch?: string;
  readonly row?: number;
  /** The closed gates of a task that waits. */
  readonly waitsFor?: readonly WaitReason[];
  /** Usage of its newest attempt. */
  readonly usage?: Usage;
  readonly id: string;
  readonly type: string;
  readonly state: TaskState;
  readonly attempt: number;
  readonly fence?: number;
  readonly agent?: string;
  /** Progress last reported by the handler, 0 to 1. */
  readonly progress?: number;
  /** The handler's words about it. */
  readonly note?: string;
  readonly payload: unknown;
  /** Present once the task has succeeded. */
  readonly result?: unknown;
  /** Error of the last failed attempt. */
  readonly error?: string;
  /** Its stack and its causes. */
  readonly stack?: string;
  readonly requires: readonly string[];
  readonly swarm?: string;
  readonly priority: number;
  readonly maxAttempts: number;
  readonly leaseMs: number;
  readonly backoff: { readonly baseMs: number; readonly factor: number; readonly maxMs: number };
  readonly createdIndex: number;
  readonly createdAt: string;
  /** Start of the attempt that runs, or with which the task has ended, and how long the task was due before it. */
  readonly startedAt?: string;
  readonly waitedMs?: number;
  /** Of the attempt with which it has ended. */
  readonly durationMs?: number;
  /** Usage of all its attempts since the last retry by hand. */
  readonly spent?: Readonly<Record<string, number>>;
  /** Set if it was read from the history. A later end may lie in one of the `gaps`. */
  readonly archived?: true;
  /** The copy that has taken the place of an archived task. */
  readonly retriedAs?: string;
  /** Its failure no longer counts. */
  readonly dismissed?: true;
  readonly gaps?: readonly HistoryGap[];
  readonly endedAt?: string;
  readonly deadlineAt?: string;
  /** A waiting task's next attempt doesn't begin before this time, because of its delay or a failure. */
  readonly notBeforeAt?: string;
  readonly history: readonly {
    readonly index: number;
    readonly state: TaskState;
    readonly agent?: string;
    readonly reason?: string;
    /** Id of the token with which a client made this change. */
    readonly by?: string;
    readonly note?: string;
  }[];
  /** The task that has spawned it. */
  readonly parent?: string | undefined;
  /** The name of the `ctx.call` that has made it. */
  readonly call?: string | undefined;
  /** The tasks that run its `race`, and the one whose result it has. */
  readonly runners?: readonly string[] | undefined;
  readonly winner?: string | undefined;
  /** With `agree`: the agents that gave equal answers, or the one agent whose answer `pickedBy` has picked. */
  readonly agreed?: readonly { readonly capability: string; readonly agent: string }[] | undefined;
  readonly pickedBy?: string | undefined;
  /** The model that has given the result, if a worker with `--model` has run the task. */
  readonly model?: string | undefined;
  /** The result or the error of each runner, while the task waits for `tasks.pick`. */
  readonly answers?:
    | readonly {
        readonly runner: string;
        readonly capability: string;
        readonly agent?: string;
        readonly result?: unknown;
        readonly error?: string;
      }[]
    | undefined;
  /** Its parent, while that is a race in the state. Only the race can be retried. */
  readonly runnerOf?: string | undefined;
  /** Attempts before the one that saved its newest step. They don't count towards `maxAttempts`. */
  readonly attemptsBefore?: number | undefined;
  readonly budget?: Usage | undefined;
  /** Usage of all attempts of the task and its descendants, in the units of its budget. */
  readonly charged?: Usage | undefined;
}

/** A time of which the history lacks records. */
export interface HistoryGap {
  readonly from: string;
  readonly to: string;
}

export interface TaskQuery {
  readonly batch?: string | undefined;
  readonly state?: TaskState | undefined;
  readonly type?: string | undefined;
  readonly agent?: string | undefined;
  readonly queue?: string | undefined;
  readonly correlation?: string | undefined;
}

export interface AgentRegistration {
  /**
   * 1 to 128 letters, digits and `._:@-`. A new registration replaces the agent of the same name and requeues its
   * tasks.
   */
  readonly id: string;
  readonly capabilities: readonly string[];
  readonly swarms?: readonly string[] | undefined;
  /** The agent gets only tasks of these queues; of all when absent. */
  readonly queues?: readonly string[] | undefined;
  /** Agents of one account share a usage limit: if one meets it, all rest. */
  readonly account?: string | undefined;
  /** Maximum number of tasks at a time; 1 when absent. */
  readonly concurrency?: number | undefined;
  /**
   * Number of tasks that the agent may claim beyond its concurrency, up to 1,000, so that it need not wait between
   * them; 0 when absent. A `Worker` chooses it itself.
   */
  readonly ahead?: number | undefined;
  /** An agent of weight 2 gets twice as many tasks; 1 when absent. */
  readonly weight?: number | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Silence in milliseconds after which the agent is down: 1,000 to 300,000; 10,000 when absent. */
  readonly ttlMs?: number | undefined;
  /** An agent with a role gets tasks only while it holds its group's seat. A free seat goes to a primary first. */
  readonly role?: 'primary' | 'backup' | undefined;
  /** One member of a group at a time holds its seat. */
  readonly group?: string | undefined;
  /** The agent keeps a task beyond its lease for as long as nothing else could use it. Not for members of groups. */
  readonly soft?: boolean | undefined;
  /**
   * A task that the agent has begun stays with it for this long after a renewal, and then until another agent asks for
   * the task. A `Worker` computes this time from its `patienceMs`.
   */
  readonly holdMs?: number | undefined;
  /**
   * The last generation of a process that registers again. It then gets `stale_generation` while a later process has
   * the name, and stays drained if it was. A `Worker` sets it itself.
   */
  readonly resumes?: number | undefined;
}

/** A registration as a program gives it. Without `capabilities`, the agent has none. */
export type NewAgent = Omit<AgentRegistration, 'capabilities'> & { readonly capabilities?: readonly string[] | undefined };

export type AgentStatus = 'available' | 'busy' | 'draining' | 'suspect' | 'down';

export interface AgentRecord {
  readonly id: string;
  readonly generation: number;
  readonly capabilities: readonly string[];
  readonly swarms: readonly string[];
  readonly status: AgentStatus;
  /** Name of the node where the agent registered. */
  readonly node: string;
  /** Number of tasks that the agent holds. */
  readonly load: number;
  readonly lastSeenMs: number | null;
  readonly role?: 'primary' | 'backup';
  readonly group?: string;
  readonly concurrency: number;
  readonly weight: number;
  readonly labels: Readonly<Record<string, string>>;
  /** Its published values, as the node that answers knows them. Absent if there are none. */
  readonly values?: AgentValues;
  readonly ttlMs: number;
  /** Set for a patient agent: the least time for which it keeps its running tasks during an outage. */
  readonly holdMs?: number;
  readonly queues?: readonly string[];
  readonly account?: string;
  /** Set while it gets no tasks, because it has said that it can't work. */
  readonly rest?: { readonly reason: string; readonly until: string; readonly account?: string };
}

export interface AgentQuery {
  /** Capabilities: the agent has all of `all`, at least one of `any`, and none of `none`. */
  readonly all?: readonly string[] | undefined;
  readonly any?: readonly string[] | undefined;
  readonly none?: readonly string[] | undefined;
  readonly swarm?: string | undefined;
  readonly status?: AgentStatus | undefined;
  /** The agent has each of these as a label or as a published value. Such a query needs no leader. */
  readonly where?: AgentValues | undefined;
}

export interface AgentReport {
  readonly status?: 'available' | 'busy' | 'draining' | undefined;
  /** Fraction of the agent's capacity in use, 0 to 1. */
  readonly load?: number | undefined;
  readonly latencyMs?: number | undefined;
  /** 0 to 1. */
  readonly successRate?: number | undefined;
  /** Number of the newest state of its group that the agent has. */
  readonly seq?: number | undefined;
}

/** A node's request to an agent: stop a task, judge a vote, or take a message. More kinds may be added. */
export type AgentCommand =
  | { readonly type: 'cancel'; readonly taskId: string }
  | {
      readonly type: 'vote';
      readonly id: string;
      readonly kind: string;
      readonly subject: string;
      readonly payloadDigest: string;
      readonly options: readonly string[];
    }
  | { readonly type: 'message'; readonly swarm: string; readonly message: unknown }
  | { readonly type: 'state'; readonly group: string; readonly fence: number; readonly seq: number; readonly data: unknown };

export interface HeartbeatAnswer {
  readonly ttlMs: number;
  readonly commands: readonly AgentCommand[];
  readonly seat?: SeatState;
  /** Set while the agent is drained. After `withinMs` it must return what it still holds. */
  readonly drain?: { readonly withinMs?: number | undefined };
  /** The agent's published values, as its node knows them. Absent if there are none. */
  readonly values?: AgentValues;
}

/** Where the holder of a seat has saved the state of its group. */
export interface GroupCheckpoint {
  readonly seq: number;
  readonly digest: string;
  readonly ref: string;
}

/** The seat of an agent's group. */
export interface SeatState {
  readonly holder: string | null;
  /** Rises with every change of the holder. Pass it to the systems that the holder writes to. */
  readonly fence: number;
  readonly isHolder: boolean;
  /** A new holder whose state is older must load `ref` first. */
  readonly checkpoint?: GroupCheckpoint;
}

export interface ClaimedTask extends Pick<TaskSubmission, HandlerOption> {
  readonly taskId: string;
  readonly type: string;
  /** JSON text. */
  readonly payload: string;
  readonly attempt: number;
  /** Increases with every assignment of the task; only the newest can complete it. */
  readonly fence: number;
  readonly leaseMs: number;
  /** Milliseconds left until the task's deadline when it was assigned. */
  readonly deadlineMs?: number | undefined;
  /**
   * The agent should begin the task in the log (`heartbeat`) before it works on it, so that the attempt counts whatever
   * happens. It is the last one, a budget pays for it, or an agent was lost with the task, without an attempt.
   */
  readonly mustBegin?: boolean | undefined;
  /** The number of its saved or retried steps. */
  readonly steps?: number | undefined;
  readonly hasCheckpoint?: boolean | undefined;
  /** Both are parts of the keys of its steps. */
  readonly createdIndex?: number | undefined;
  readonly rewinds?: number | undefined;
  /** Milliseconds left until the attempt times out. */
  readonly attemptTimeoutMs?: number | undefined;
  /** Absent for the queue `default`. */
  readonly queue?: string;
  readonly correlation?: string | undefined;
  readonly traceparent?: string | undefined;
  /** The template, not yet filled with the payload. */
  readonly prompt?: string | undefined;
  /** JSON text. */
  readonly answerSchema?: string | undefined;
  /** Its predecessors, with their results as JSON text. One that would make all longer than 64 KiB is left out. */
  readonly after?: readonly { readonly id: string; readonly state: TaskState; readonly result?: string | undefined }[] | undefined;
}

export interface TaskBeatOptions extends CallOptions {
  readonly usage?: Usage | undefined;
  /** Up to 4096 characters about the progress. Counts only with one. */
  readonly note?: string | undefined;
  /** New output. `offset`: the bytes of UTF-8 that the attempt wrote before. With it, a repeat counts once. */
  readonly output?: { readonly text: string; readonly offset?: number | undefined } | undefined;
}

/** The output of an attempt. `offset` and `end` count bytes of UTF-8 from the attempt's beginning. */
export interface TaskOutput {
  readonly id: string;
  readonly state: TaskState;
  readonly fence: number;
  readonly offset: number;
  readonly end: number;
  /** All of it, or what follows the last part that is not kept. */
  readonly text: string;
  /** The parts before `text`, if something between them is not kept. */
  readonly earlier?: readonly { readonly offset: number; readonly end: number; readonly text: string }[];
  /** The fences of the attempt's runs before its waits, the oldest first. Read each with `attemptFence`. */
  readonly earlierRuns?: readonly number[];
  /** The task has left the state, and only the history has it. */
  readonly archived?: true;
  /** Times for which the history lacks records. */
  readonly gaps?: readonly HistoryGap[];
}

export interface AttemptOptions extends ReadOptions {
  /** From 1; by default the newest. After a retry, the newest with this number. */
  readonly attempt?: number | undefined;
}

export interface AttachedFile {
  readonly name: string;
  readonly bytes: number;
  readonly sha256: string;
}

export interface TaskHeartbeatAnswer {
  readonly leaseMs: number;
  readonly cancelRequested: boolean;
  /** The node is crowded, and no one follows the task's output. Short output should wait for the next renewal. */
  readonly unhurried?: boolean;
}

export interface ClusterStatus {
  readonly nodeId: string;
  readonly name: string;
  readonly clusterId: string;
  /** Absent if the cluster has one cell. */
  readonly cell?: { readonly number: number; readonly of: number };
  readonly version: string;
  readonly stateVersion?: number;
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner';
  readonly term: number;
  readonly leader: { readonly nodeId: string; readonly http: string } | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly members: readonly {
    readonly nodeId: string;
    readonly name: string;
    readonly http: string;
    readonly peer: string;
    readonly voter: boolean;
  }[];
  readonly partition: { readonly state: string; readonly reachable: readonly string[] };
  readonly durability: 'sync';
}

/** The node no longer has some events up to `index`. Read again whatever you follow. */
export interface GapEvent {
  readonly kind: 'gap';
  readonly index: number;
}

export interface VoteEvent {
  readonly kind: 'vote';
  readonly index: number;
  readonly ts: number;
  readonly vote: string;
  readonly type: string;
  readonly subject: string;
  readonly state: 'open' | 'decided' | 'no_consensus';
  readonly outcome?: string;
}

/**
 * Event about a split, a new leader, diverged logs or autopilot. `docs/reference/stream.md` describes its other fields.
 */
export interface OtherEvent {
  readonly kind: 'partition' | 'member' | 'divergence' | 'autopilot';
  readonly index: number;
  readonly ts: number;
}

/** If the cluster has cells, `cell` says whose log the index counts. */
export type ClusterEvent = (StateEvent | VoteEvent | OtherEvent | GapEvent) & { readonly cell?: number };
export type EventKind = Exclude<ClusterEvent['kind'], 'gap'>;

export interface EventOptions {
  /** Events after this log index, or one for each cell. When absent: 0, which means all that the node still has. */
  readonly from?: number | readonly number[] | undefined;
  /** All when absent. */
  readonly kinds?: readonly EventKind[] | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ClaimOptions {
  readonly max?: number;
  readonly waitMs?: number;
  readonly types?: readonly string[] | undefined;
  /** No further task comes once payloads and the results of predecessors have this length together; up to 4 MiB. */
  readonly maxText?: number | undefined;
}
