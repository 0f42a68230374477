import { failure, type Failure } from '../core/errors.ts';

/**
 * The state version defines how `apply` treats a log: the commands, fields, limits and rules that it knows. It is part
 * of the state, so all members change it at the same point in the log. Every change of what `apply` does needs a new
 * version. That includes bug fixes, and the text of a rejection, because sessions store it. All changes of one release
 * share one version.
 *
 * | version | release | changes |
 * |---|---|---|
 * | 1 | 0.1.0 | |
 * | 2 | none | attempts, results, dead tasks, members and assignments |
 * | 3 | none | queues, gates, strategies, groups and schedules |
 * | 4 | none | messages, reservations and the handle key |
 * | 5 | 1.0.0 | keys with a time to live, and the layout of the voters |
 * | 6 | | rests of agents, timeouts of attempts, and ended tasks by queue |
 *
 * Only builds between 0.1.0 and 1.0.0 ended at version 2, 3 or 4. The simulator uses them as earlier releases.
 *
 * Version 2 counts an attempt only once the agent has begun. It allows results of up to 256 KiB and keeps dead tasks
 * for 7 days. It adds `PurgeTask`, `RequeueTasks`, `ReceiveTasks`, `TransactKeys`, `AuditState`, and labels and roles
 * of members. An assignment names the node that delivers the task. An agent may hold tasks ahead of need. `DrainAgent`
 * and `DeregisterAgent` can name one registration. `CreateToken` and `RevokeToken` say who may use client ports, and
 * `apply` checks what a token is for. An approval to unlock a secret names its version. `PutSealKey`, `SealSecret`,
 * `HandShare`, `SplitShare` and `TakeShare` keep secrets that no node can read. Snapshots begin with the epochs, and
 * say whether a voter has lost its disk since the last one began. `ReleaseTask` ends a task that is being cancelled.
 * `AssignTasks` may return a task to the agent that lost it, which the task avoids for 5 s instead of 30. The text of
 * registrations has a limit, and that of tasks includes what they require and their errors. Only the leader gives
 * `ForgetMember`. `CancelTask` may be repeated. A session tells a repeated command from another one with the same
 * number, and each token has sessions of its own. `SetStateVersion` requeues tasks that no node has begun to deliver.
 * `AskChange` and `AskDecision` say which token asked for a change of the members, or to carry out a decision.
 *
 * Version 3 adds all that docs/guide/work.md describes: queues with their rules, the gates and the state `blocked`,
 * usage, breakers, seats, schedules, and a time for drains. Dead tasks are kept by queue. `RetryTask` needs no room.
 *
 * Version 4 adds `SendMessage`, `ReadMessages`, `ReservePaths`, `ReleaseReservation` and `PutHandleKey`. A soft agent
 * may have a time to live of 15 minutes. A task may have `baggage`. `RegisterAgent` can resume an earlier registration,
 * and a drain outlasts the loss of its agent. A task that was passed to an agent is open to all once that one loses it.
 * `SubmitTasks` limits the steps of the rules. A task with many predecessors counts as several moves when it ends.
 * A task avoids a soft agent that has released it to anyone, and waits for a named agent only while that is up.
 *
 * Version 5 adds what docs/operations.md describes.
 * `ReportCopy` notes the last copy and the last drill. Fences lie closer together from index 2^36 on.
 * Only administrators write the keys that begin with `quorate/upgrade/`, or submit tasks with a schedule's ids.
 * The holder of a seat that registers again yields it to another member, also if it is a primary.
 * `NameHeirs` says who gets a seat whose holder drains, leaves, restarts or has an open breaker.
 * `PutSchedule` rejects a task that is for another swarm than its queue.
 * `PutLayout` says where the voters should be.
 * A key may have a time to live: `ttlMs` of `PutKey`, and `ExpireKeys`.
 * `PutAutopilot` sets the policy of autopilot, and `RecordExchange` keeps what it has done.
 * A node that could not send a task doesn't release it once its agent has begun.
 * The id of a task may have braces, and a schedule whose task has its name in braces makes such ids (docs/deploy.md,
 * "Cells"). While the end of a task has yet to reach some successors, only a `Tick` moves any.
 * An agent is full once its tasks name 20,000 predecessors. `RetryTask` limits the names of all unfinished tasks.
 * Sessions keep 250,000 results; then the one with the oldest ends. Long errors of tasks that stay have less room.
 * Beyond 4,096 long failures, an idempotency key keeps one without its texts.
 * The end of a task removes at most 4 finished ones, and a `Tick` the rest.
 * `TakeTask` names the node that delivers the task. `BeginRequest`, `BeginTerm` and `RevokeJoinTokens` are new.
 * New shares of a secret replace the old ones only once 2F + 1 members have theirs, with F by all voters.
 * `RevokeAllTokens` is new. `RetryTask` notes its index, and `force` checks the `taskIndex` of its payload.
 * If all idempotency keys are recent, the token with the most loses its oldest.
 * No token takes over another's agent that is not down.
 * The change that leaves too few voters for the guard ends all join tokens, and clears `promote` in all records.
 * The rejection of a report or of `TakeTask` hides the state of another's task from a token without `read`.
 * Such a token can't repeat the `CompleteTask` of another.
 * The recipient of a secret can't have half of a surrogate pair.
 * No task without a swarm is assigned to an agent whose token is for one.
 * A `PutQueue` that leaves `intake` as it is doesn't change its bucket.
 * One that removes a budget's `perMs` forgets the spending of a period that has ended.
 *
 * Version 6 adds `rest` of `ReleaseTask`, `stack` of `FailTask`, `queues` of `RegisterAgent`, `attemptTimeoutMs` of
 * tasks, and `keepMs` and `agingMs` of queues. Ended tasks stay for 7 days, and while a failed successor is kept.
 * A task avoids the agents at which it failed. A failure during an outage costs no attempt. A delay must end before the
 * deadline. `OpenGate` passes over only the failed predecessors, if there are any. The case of a budget's unit doesn't
 * count. Reserved paths are compared in Unicode's form NFC, and beyond their brackets.
 */
export const newestVersion = 6;

/** Why a command is rejected while not all members know it. */
export const upgradeNeeded = (op: string, needed: number, version: number): Failure =>
  failure(
    'upgrade_unfinished',
    `${op} needs state version ${needed} and the cluster is at ${version}: upgrade every node, then run quorate upgrade finish`,
    { needed, version },
  );

/** A state of a later release, which is sound. */
export class LaterState extends RangeError {}

/**
 * The error of a node that reads data of a later release. It has written nothing in response, so the later release can
 * continue in the same directory.
 */
export const upgradeThis = (what: string, detail: string): string =>
  `this release can't ${what}: ${detail}. The cluster has been upgraded to a later release: start this node with that release, in the same data directory`;
