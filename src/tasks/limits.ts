/**
 * Limits of the replicated state. They decide what `apply` rejects, so all nodes of a cluster must use the same ones.
 * Lengths of text count UTF-16 code units.
 */
export interface StateLimits {
  /** Unfinished tasks. More are rejected as `overloaded`. */
  readonly maxTasks: number;
  /**
   * Total length of the payloads, requirements and errors of unfinished tasks. More tasks are rejected as `overloaded`,
   * and more errors are not kept.
   */
  readonly maxTaskText: number;
  /** Finished tasks that are kept for queries; the oldest are removed first. */
  readonly maxTerminal: number;
  /** Total length of the text of finished tasks; the oldest are removed first. */
  readonly maxTerminalText: number;
  /** How long a finished task is kept, unless its queue says otherwise. */
  readonly retentionMs: number;
  /**
   * The room of dead tasks. More of them take the room of unfinished tasks; before state version 10, the oldest are
   * removed. From state version 3 on, their queue sets the time.
   */
  readonly maxDead: number;
  readonly maxDeadText: number;
  readonly deadRetentionMs: number;
  /** Remembered ids of purged tasks, so that a late repeat of a submission is recognised. */
  readonly maxPurgedIds: number;
  readonly purgedIdsMs: number;
  /** Late results that are kept for inspection: their number and total length. */
  readonly maxOrphans: number;
  readonly maxOrphanText: number;
  /**
   * Time between a running task's deadline and its cancellation. Its agent knows the deadline and may be about to
   * answer.
   */
  readonly deadlineGraceMs: number;
  /**
   * How long a task avoids an agent that lost or failed it, while other agents could take it. They may be busy for
   * hours, so the agent may have it again after some seconds (`avoidance.ts`).
   */
  readonly exclusionMs: number;
  readonly maxKeys: number;
  /** Total length of keys and values. More is rejected as `overloaded`. */
  readonly maxKeyText: number;
  /**
   * Registered agents. Beyond this, the oldest agent that is down is removed; if there is none, the registration is
   * rejected as `overloaded`.
   */
  readonly maxAgents: number;
  /** Total length of the text of their registrations (`registrationLength`). Beyond this, the same happens. */
  readonly maxAgentText: number;
  /** Client sessions. Beyond this, the least recently used one expires. */
  readonly maxSessions: number;
  /** A session expires after this time without use. */
  readonly sessionTtlMs: number;
  /**
   * Results remembered for one session above its client's acknowledgement; more commands are rejected as `overloaded`.
   * A node's session carries the commands of all its HTTP clients. A single lost command delays the acknowledgement by
   * a second or two, while tens of thousands of others continue.
   */
  readonly maxSessionResults: number;
  /** Results remembered for all sessions. Beyond this, the session with the oldest result expires. */
  readonly maxResults: number;
  readonly maxIdempotencyKeys: number;
  /** Nodes that joined after the founding and are still members. More are rejected as `overloaded`. */
  readonly maxMembers: number;
  /** Join tokens that are neither used nor expired. More are rejected as `overloaded`. */
  readonly maxJoinTokens: number;
  /** More are rejected as `overloaded`. */
  readonly maxSecrets: number;
  /** Tokens of clients. More are rejected as `overloaded`. */
  readonly maxTokens: number;
  /** Decisions that were carried out and are kept for queries; the oldest are removed first. */
  readonly maxDecisions: number;
  readonly idempotencyMs: number;
  /** More of these are rejected as `overloaded`. Edges are the names in `after` of unfinished tasks. */
  readonly maxQueues: number;
  readonly maxSchedules: number;
  readonly maxEdges: number;
  /** Batches. Beyond this, the one that ended first is removed; if none has ended, more are rejected. */
  readonly maxBatches: number;
  /** How long an ended batch is kept, unless the history keeps its rows longer. */
  readonly batchMs: number;
  /** Unread messages of one agent. It gets no further ones. */
  readonly maxUnread: number;
  /** The room of all unread messages (`roomOf`), and of one sender's. More are rejected as `overloaded`. */
  readonly maxMessageText: number;
  readonly maxSenderText: number;
  /** How long a message waits. Without an end, those for agents that never return would keep their room for good. */
  readonly messageMs: number;
  /** How long an agent that is down stays in the registry. */
  readonly downAgentMs: number;
  /** Reservations of all agents, and of one. More are rejected as `overloaded`. */
  readonly maxReservations: number;
  readonly maxOwnReservations: number;
  /** Holders and waiters of all locks. More are rejected as `overloaded`. */
  readonly maxTickets: number;
  /** Erased ids of which the history may still have records. More are rejected as `overloaded`. */
  readonly maxErasures: number;
  /** Limit of changes of each kind in one Tick, so that it doesn't hold up the log. */
  readonly maxMovesPerTick: number;
}

export const defaultLimits: StateLimits = {
  maxTasks: 1_000_000,
  maxTaskText: 2 ** 29,
  maxTerminal: 100_000,
  maxTerminalText: 2 ** 28,
  retentionMs: 7 * 86_400_000,
  maxDead: 100_000,
  maxDeadText: 2 ** 26,
  deadRetentionMs: 7 * 86_400_000,
  maxPurgedIds: 100_000,
  purgedIdsMs: 7 * 86_400_000,
  maxOrphans: 1_000,
  maxOrphanText: 2 ** 23,
  deadlineGraceMs: 1_000,
  exclusionMs: 5_000,
  maxKeys: 1_000_000,
  maxKeyText: 2 ** 29,
  maxAgents: 100_000,
  maxAgentText: 2 ** 29,
  maxSessions: 10_000,
  sessionTtlMs: 3_600_000,
  maxSessionResults: 65_536,
  maxResults: 250_000,
  maxIdempotencyKeys: 100_000,
  maxMembers: 256,
  maxJoinTokens: 64,
  maxSecrets: 1_000,
  maxTokens: 10_000,
  maxDecisions: 10_000,
  idempotencyMs: 86_400_000,
  maxQueues: 10_000,
  maxSchedules: 1_000,
  maxEdges: 1_000_000,
  maxBatches: 10_000,
  batchMs: 30 * 86_400_000,
  maxUnread: 100,
  maxMessageText: 2 ** 26,
  maxSenderText: 2 ** 22,
  messageMs: 7 * 86_400_000,
  downAgentMs: 7 * 86_400_000,
  maxReservations: 10_000,
  maxOwnReservations: 500,
  maxTickets: 10_000,
  maxErasures: 100_000,
  maxMovesPerTick: 1_000,
};

/** Steps of a task's history that are kept. */
export const maxHistory = 32;
/** Characters of an error that is kept even if long errors have filled their room. */
export const maxShortError = 200;
/** Limit of agents that a task avoids because they lost or failed it. */
export const maxExcluded = 3;
/**
 * Limit of what one round of the scheduler, or one request, looks up to find other agents for such tasks. Beyond it,
 * they avoid no agent: thousands of kinds of tasks would each look at thousands of agents that never take them.
 */
export const maxTakerLookups = 2 ** 17;
/** How long a task avoids these agents in state version 1, in place of `exclusionMs`. */
export const earlierExclusionMs = 30_000;
/** How long a task avoids a soft agent that released it to anyone. Its colleagues ask seldom. */
export const handOverMs = 30_000;
/** How often an agent may return a task that it has begun without an attempt being counted. */
export const maxReleases = 3;
/**
 * The same for tasks that the agent has not begun. It allows for agents that claim many tasks and begin them one by
 * one.
 */
export const maxReturns = 32;
/** Both are counted together: the return of a task that was begun counts as much as so many others. */
export const releaseCharge = Math.floor(maxReturns / maxReleases);
/** Limit of the results of all sessions before state version 5. */
export const earlierMaxResults = 1_000_000;
/** The longest time for which a finished task is kept before state version 6. */
export const earlierRetentionMs = 3_600_000;
/** More dead tasks than a cluster has room for. By default, a queue keeps so many. */
export const allDeadTasks = 2_000_000;
/** Limit of dead tasks in state version 2. */
export const earlierMaxDead = 10_000;
/** An agent is full once its tasks name so many predecessors. If it is lost, all are released in one step. */
export const maxHeldNames = 20_000;
/** Successors that a command moves itself. The others follow with the next `Tick`. */
export const maxMovesPerCommand = 100;
/** Finished tasks that the end of another one removes; a large one may displace 100,000. A `Tick` removes the rest. */
export const maxPurgesPerEnd = 4;
/** Units of a budget, and of the usage of an attempt. */
export const maxUnits = 4;
/** Priorities are 0 to 9 and select the queue's lane. */
export const maxPriority = 9;

/** Usage limits for whose reset a task waits at no cost. The next fails its attempt: it may be what uses them up. */
export const maxResets = 50;
