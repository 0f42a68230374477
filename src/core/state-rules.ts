/**
 * The first state version with each rule that older ones lack (`src/state/versions.ts`). Code asks
 * `version >= versionWith.rule`, and never compares with a number. The old behaviour has to stay: old entries must have
 * the same effect whenever they are applied. Code that serves clients asks only for the rules above `floorVersion`.
 */
export const versionWith = {
  /** An assignment names the node that delivers the task. Before, the node that starts it does. */
  namedDeliverer: 2,
  /** An attempt counts only once the agent has begun. `ReleaseTask` ends a task that is being cancelled. */
  attemptsOnceBegun: 2,
  /** Only the leader keeps a task from the agent that lost it, and for 5 s instead of 30. */
  leaderAvoidsAgents: 2,
  /** `CancelTask` may be repeated. */
  repeatableCancel: 2,
  /** Dead tasks have room of their own, and stay for 7 days. */
  deadTasksApart: 2,
  /** The text of registrations has a limit, and that of tasks includes requirements and errors. */
  allTextCounted: 2,
  /** Commands and sessions belong to the token that gave them. */
  tokens: 2,
  /** A session tells a repeated command from another one with the same number. */
  commandChecksums: 2,
  /** Secrets are sealed, so that no node can read them. */
  sealedSecrets: 2,
  /** An approval to unlock a secret names its version. */
  unlockByVersion: 2,
  /** A snapshot begins with its state version and the epochs. */
  snapshotHead: 2,
  /** An epoch notes the voters that have lost their disks. */
  lostDisksNoted: 2,

  /** Tasks belong to queues, which have limits, defaults and events, and keep their own dead tasks. */
  queues: 3,
  /** Tasks may wait for a person or a vote. An agent that is a person needs the scope `approve`. */
  approvals: 3,
  /** One member of a group holds its seat, and heartbeats report the state that each member has. */
  seats: 3,
  /** Failures count against agents and queues, and losses against tasks. */
  breakers: 3,
  /** The log notes when an attempt began and how it ended. */
  measuredAttempts: 3,
  /** A task may have a `traceparent` and a `correlation`. */
  traceparent: 3,
  /** A return costs a task nothing if it never reached its agent, or if that drains. */
  freeReturns: 3,
  /** `RetryTask` needs no room in the cluster. */
  retryWithoutRoom: 3,

  /** The cluster has a key for the handles of MCP. */
  handles: 4,
  /** A task may have `baggage`. */
  baggage: 4,
  /** A drain outlasts the loss of its agent. */
  lastingDrains: 4,
  /** A task that was passed to an agent waits only while that is up, and is open to all once it is lost. */
  passedTasksReopen: 4,
  /** A task avoids a soft agent that has released it to anyone. */
  softGiverAvoided: 4,
  /** `SubmitTasks` limits the steps of the rules. */
  boundedTiedTasks: 4,
  /** A task with many predecessors counts as several moves when it ends. */
  weighedEnds: 4,

  /** The leader runs autopilot, and answers questions about it. */
  autopilot: 5,
  /** No token may be named `leader`. */
  leaderIdReserved: 5,
  /** Idempotency keys cover schedules, and requests of many commands. */
  repeatableRequests: 5,
  /** A node that could not send a task doesn't release it once its agent has begun. */
  begunTasksStay: 5,
  /** The holder of a seat that registers again yields it, also if it is a primary. */
  restartYieldsSeat: 5,
  /** A task that was passed to a backup doesn't wait for it. */
  backupsNotAwaited: 5,
  /** No task without a swarm is assigned to an agent whose token is for one. */
  swarmOfToken: 5,
  /** Only administrators write an upgrade's keys, through voters, or submit tasks with a schedule's ids. */
  protectedNames: 5,
  /** No token takes over another's agent that is not down. */
  noTakeover: 5,
  /** A token without `read` learns neither state nor result of another's task from an answer. */
  hiddenTasks: 5,
  /** `PutSchedule` rejects a task that is for another swarm than its queue. */
  checkedSchedules: 5,
  /** `PutRoutes` rejects rules that would take too long to compile. */
  boundedRules: 5,
  /** A `PutQueue` that leaves `intake` as it is doesn't change its bucket. */
  intakeKept: 5,
  /** Removing a budget's `perMs` forgets the spending of a period that has ended. */
  endedPeriodsForgotten: 5,
  /** Only a `Tick` goes on with the successors and removals that the end of a task has left. */
  backlogForTicks: 5,
  /** An agent is full once its tasks name 20,000 predecessors. `RetryTask` limits those of all tasks. */
  boundedPredecessors: 5,
  /** Sessions keep 250,000 results; then the one with the oldest ends. */
  boundedResults: 5,
  /** Long errors have less room in tasks that stay, and in idempotency keys. */
  boundedErrors: 5,
  /** If all idempotency keys are recent, the token with the most loses its oldest. */
  fairIdempotencyKeys: 5,
  /** `RetryTask` notes its index, and `force` checks the `taskIndex` of its payload. */
  forceByIndex: 5,
  /** A reservation from before a recovery gets a new fence when it is renewed. */
  recoveredReservations: 5,
  /** Shares of secrets name their epoch. */
  sharesByEpoch: 5,
  /** New shares replace the old ones only once 2F + 1 members have theirs, with F by all voters. */
  quorumOfShares: 5,
  /** The recipient of a secret can't have half of a surrogate pair. */
  wellFormedRecipients: 5,
  /** The change that leaves too few voters for the guard ends all join tokens and promotions. */
  lapseEndsJoins: 5,

  /** A `Batch` carries many commands of one kind. */
  batches: 6,
  /** A task may be a row of a batch. */
  rows: 6,
  /** Tasks have steps, waits, children and budgets. */
  steps: 6,
  /** Ended tasks stay as long as their queue says, and while a failed successor is kept. */
  retentionByQueue: 6,
  /** A removed predecessor is told from an unknown one. A retry needs none that was passed over. */
  removedPredecessors: 6,
  /** A task avoids the agents at which it failed. */
  failedAgentsAvoided: 6,
  /** A failure during an outage costs no attempt. */
  freeOutages: 6,
  /** A delay must end before the deadline. */
  delayBeforeDeadline: 6,
  /** `OpenGate` passes over only the failed predecessors, if there are any. */
  onlyFailedPassed: 6,
  /** The case of a budget's unit doesn't count. */
  caselessUnits: 6,
  /** Reserved paths are compared in Unicode's form NFC, and beyond their brackets. */
  exactPathOverlap: 6,
  /** A snapshot has the shared fields of a run once. */
  runsInSnapshots: 6,
  /** The last node that `AssignTasks` names also delivers all further tasks. */
  lastNodeDelivers: 6,
  /** `apply` writes the records of the history. A task keeps its last start, and the usage of earlier attempts. */
  history: 6,

  /** A row keeps its steps when it returns from the history, and its cost covers its descendants and its retries. */
  wholeRows: 7,
  /** A retry asks the questions again that were cancelled with their task. */
  questionsAskedAgain: 7,
  /** A batch counts its failed attempts. */
  batchFailures: 7,
  /** A landing needs the scope `approve`, and a worker that can land. */
  landings: 7,
  /** Tasks and batches have prompts and schemas of answers. A model gets only the tasks that are meant for it. */
  instructions: 7,
  /** A race may need equal answers of several agents. Without them, a person picks an answer. */
  agreement: 7,
  /** Tasks and batches have sources. */
  sources: 7,
  /** `RetryTask` discards every failed step that the handler has not acted on. Before, it discards only a last one. */
  parallelFailuresRetried: 7,
  /** The loss of a task's first attempt doesn't count towards an outage of its queue. */
  firstLossesMakeNoOutage: 7,
  /** Tokens and join tokens name the machine that has made them. A machine's own join token ends with it. */
  rightsEndWithMachine: 8,
  /** A task may be for one agent alone. */
  addressedTasks: 8,
  /** A task keeps the model that has answered it, and a batch the models of its rows. */
  answeringModels: 8,
  /** A row keeps the exact values of its workbook's cells, and a trial the number of rows of its whole list. */
  exactTables: 8,
  /** Clients hold locks, and a write of keys may need one. */
  locks: 8,
  /** A task may have a `tracestate`. */
  tracestate: 8,
  /** An agent that is down is forgotten after a time. */
  forgottenAgents: 9,
  /** The permit to restart and the round of an upgrade are written also beyond the limits on keys. */
  permitNeedsNoRoom: 9,
  /** An administrator may break a lock. The waiters of a revoked or expired token are granted nothing. */
  brokenLocks: 9,
  /** Breakers are ignored for a task if most agents that could take it have an open one. Before, all agents count. */
  breakersByTask: 9,
  /** A member whose breaker has been open for its time may get the seat, which closes the breaker. */
  seatsAfterOpenTime: 9,
  /** The token of a worker's commands ends with the worker's token. */
  commandTokensEnd: 9,

  /** A change waits for the workers of the repository in which it was submitted. Before, another may adopt it. */
  changesStayInRepository: 10,
  /** Dead tasks stay for their time, unless their queue limits them. Too many take the room of new tasks. */
  deadTasksStay: 10,
  /** A full mailbox takes no message. Before, it drops its oldest one. */
  fullMailboxesRefuse: 10,
  /** A success that reports no amount of a budget's unit is not free. */
  unreportedUnits: 10,
  /** The log has the votes of idempotency keys, approvals and handlers, and their certificates. */
  loggedVotes: 10,
  /** A task has any number of open waits, also while an agent holds it. A call is a child and a wait in one. */
  combinedWaits: 10,
} as const;
