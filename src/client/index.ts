// The client, its worker and their errors. It loads no node code and has no global side effects.

export { createClient, QuorateClient } from './client.ts';
export type { ConditionalOptions, Lifetime, PutOptions, SessionRecord } from './calls/key-calls.ts';
export type { QueueStatsRecord } from './calls/queue-stats.ts';
export type { SecretRequest } from './calls/secrets.ts';
export type {
  MailboxRecord,
  MessageRecord,
  NewMessage,
  ReservationAnswer,
  ReservationRecord,
  ReservationRequest,
} from './calls/teamwork-calls.ts';
export type * from './types.ts';
export { FatalTaskError, type TaskContext, type TaskHandler, type WorkerTask, WorkerUnavailableError } from './worker/handler.ts';
export type {
  GroupRecord,
  QueueChanges,
  QueueRecord,
  RouteRule,
  RouteTable,
  ScheduleRecord,
  ScheduleSettings,
} from './calls/work-calls.ts';
export type { StateChange } from './worker/worker-seat.ts';
export { createWorker, Worker } from './worker/worker.ts';
export type { WorkerOptions } from './worker/worker-options.ts';
export { type Failure, type FailureCode, isDefinite, QuorateError } from '../core/errors.ts';
export type { TaskState } from '../tasks/task.ts';
