// The client, its worker and their errors. It loads no node code and has no global side effects.

export { createClient, QuorateClient } from './client.ts';
export type { ConditionalOptions, FencedOptions, Lifetime, PutOptions, TouchOptions } from './calls/keys.ts';
export type { WatchOptions } from './calls/watches.ts';
export type { WholePrefix } from './watch/prefix-feed.ts';
export type { KeyUpdate } from './watch/prefix-view.ts';
export type { BrokenLockRecord, LockHolderRecord, LockRecord, LockWaiterRecord } from './calls/locks.ts';
export type { HeldLock, LockOptions } from './calls/hold-lock.ts';
export type { LockGrant } from '../state/locking.ts';
export type { SessionRecord } from './calls/sessions.ts';
export type { QueueStatsRecord } from './calls/queue-stats.ts';
export type { SecretRequest } from './calls/sealing.ts';
export type { MailboxRecord, MessageRecord, NewMessage } from './calls/messages.ts';
export type { ReservationAnswer, ReservationRecord, ReservationRequest } from './calls/reservations.ts';
export type * from './types.ts';
export {
  FatalTaskError,
  type TaskContext,
  TaskFailedError,
  type TaskHandler,
  type WorkerTask,
  WorkerUnavailableError,
} from './worker/handler.ts';
export type { BatchRecord, ChangedRows, RowRecord } from './calls/batches.ts';
export type { EndRecord, EndSummary, HistoryFilter, HistoryQuery, HistorySettings, HistoryStatsRecord, TaskPast } from './calls/history.ts';
export type { GroupRecord } from './calls/groups.ts';
export type { QueueChanges, QueueRecord } from './calls/queues.ts';
export type { RouteRule, RouteTable } from './calls/routes.ts';
export type { ScheduleRecord, ScheduleSettings } from './calls/schedules.ts';
export type { MessageHandler } from './worker/message-reader.ts';
export type { StateChange } from './worker/worker-seat.ts';
export { createWorker, Worker } from './worker/worker.ts';
export type { WorkerOptions } from './worker/worker-options.ts';
export type { AgentValues, ValueChanges } from '../core/agent-values.ts';
export { type Failure, type FailureCode, isDefinite, QuorateError } from '../core/errors.ts';
export type { TaskState } from '../tasks/task.ts';
export type { DecideOptions, VoteSubmission } from './calls/vote-types.ts';
export type { TaskUpdate } from './calls/follow.ts';
export type { TaskSteps } from './calls/steps.ts';
export type { TypedTasks } from './typed-tasks.ts';
export { defineTask, type StandardSchema, type TaskDefinition, type TaskTerms } from './task-definition.ts';
export type * from './worker/step-context.ts';
export type { VoteDecision } from '../verify/document.ts';
