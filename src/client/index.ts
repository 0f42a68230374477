// The client, its worker and their errors. It loads no node code and has no global side effects.

export { createClient, QuorateClient } from './client.ts';
export type { ConditionalOptions, Lifetime, PutOptions, SessionRecord } from './key-calls.ts';
export type { QueueStatsRecord } from './queue-stats.ts';
export type { SecretRequest } from './secrets.ts';
export type {
  MailboxRecord,
  MessageRecord,
  NewMessage,
  ReservationAnswer,
  ReservationRecord,
  ReservationRequest,
} from './teamwork-calls.ts';
export type * from './types.ts';
export { FatalTaskError, type TaskContext, type TaskHandler, type WorkerTask, WorkerUnavailableError } from './handler.ts';
export type { GroupRecord, QueueChanges, QueueRecord, RouteRule, RouteTable, ScheduleRecord, ScheduleSettings } from './work-calls.ts';
export type { StateChange } from './worker-seat.ts';
export { createWorker, Worker } from './worker.ts';
export type { WorkerOptions } from './worker-options.ts';
export { type Failure, type FailureCode, isDefinite, QuorateError } from '../core/errors.ts';
export type { TaskState } from '../tasks/task.ts';
