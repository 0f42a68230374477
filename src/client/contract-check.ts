import type { agentAnswer, heartbeatAnswer } from '../contract/answers/agents.ts';
import type { batchAnswer, changedRowsAnswer, rowAnswer } from '../contract/answers/batches.ts';
import type { claimedAnswer } from '../contract/answers/claims.ts';
import type { groupAnswer } from '../contract/answers/groups.ts';
import type { keyAnswer } from '../contract/answers/keys.ts';
import type { brokenLockAnswer, lockAnswer } from '../contract/answers/locks.ts';
import type { mailboxAnswer } from '../contract/answers/messages.ts';
import type { queueStatsAnswer } from '../contract/answers/queue-stats.ts';
import type { queueAnswer } from '../contract/answers/queues.ts';
import type { reservationAnswer, reservedAnswer } from '../contract/answers/reservations.ts';
import type { routesAnswer } from '../contract/answers/routes.ts';
import type { scheduleAnswer } from '../contract/answers/schedules.ts';
import type { lifeAnswer, sessionAnswer } from '../contract/answers/sessions.ts';
import type { statusAnswer } from '../contract/answers/status.ts';
import type { stepsAnswer } from '../contract/answers/steps.ts';
import type { outputAnswer } from '../contract/answers/task-output.ts';
import type { updateAnswer } from '../contract/answers/task-updates.ts';
import type { taskAnswer, taskChangeAnswer, taskHeartbeatAnswer } from '../contract/answers/tasks.ts';
import type { statsAnswer } from '../contract/history-stats.ts';
import type { taskHistoryAnswer } from '../contract/history.ts';
import type { agentBody, heartbeatBody } from '../contract/requests/agents.ts';
import type { checkpointBody } from '../contract/requests/groups.ts';
import type { transactionBody } from '../contract/requests/keys.ts';
import type { messageBody } from '../contract/requests/messages.ts';
import type { reserveBody } from '../contract/requests/reservations.ts';
import type { routesBody } from '../contract/requests/routes.ts';
import type { scheduleBody } from '../contract/requests/schedules.ts';
import type { taskBody, tasksQuery } from '../contract/requests/tasks.ts';
import type { BatchRecord, ChangedRows, RowRecord } from './calls/batches.ts';
import type { TaskUpdate } from './calls/follow.ts';
import type { GroupRecord } from './calls/groups.ts';
import type { EndRecord, HistoryStatsRecord, TaskPast } from './calls/history.ts';
import type { Lifetime } from './calls/keys.ts';
import type { BrokenLockRecord, LockHolderRecord, LockRecord, LockWaiterRecord } from './calls/locks.ts';
import type { MailboxRecord, MessageRecord, NewMessage } from './calls/messages.ts';
import type { QueueStatsRecord } from './calls/queue-stats.ts';
import type { QueueRecord } from './calls/queues.ts';
import type { ReservationAnswer, ReservationRecord, ReservationRequest } from './calls/reservations.ts';
import type { RouteRule, RouteTable } from './calls/routes.ts';
import type { ScheduleRecord, ScheduleSettings } from './calls/schedules.ts';
import type { SessionRecord } from './calls/sessions.ts';
import type { TaskSteps } from './calls/steps.ts';
import type {
  AgentRecord,
  AgentRegistration,
  AgentReport,
  ClaimedTask,
  ClusterStatus,
  GroupCheckpoint,
  HeartbeatAnswer,
  KeyChange,
  KeyRecord,
  TaskAnswer,
  TaskHeartbeatAnswer,
  TaskOutput,
  TaskQuery,
  TaskRecord,
  TaskSubmission,
} from './types.ts';

// The client's types are written by hand, so that they carry its documentation and need no zod. This file has only
// types, and stops the build where they and the contract differ. The compiler's error names the field.

type Answer<Schema extends { readonly _output: unknown }> = Schema['_output'];
type Request<Schema extends { readonly _input: unknown }> = NonNullable<Schema['_input']>;

type NamesIn<T> = T extends readonly unknown[] ? never : T extends object ? keyof T & string : never;
type FieldOf<T, Name> = T extends object ? (Name extends keyof T ? T[Name] : never) : never;
type ItemOf<T> = T extends readonly (infer Item)[] ? Item : never;
type KindOf<T> = T extends readonly unknown[] ? [] : T extends object ? { object: true } : T;

/** The paths of the fields that only one side has, or in which the sender may put what the reader doesn't expect. */
type Drift<Sent, Read, Path extends string = ''> = unknown extends Read
  ? never
  : [KindOf<Sent>] extends [KindOf<Read>]
    ?
        | FieldDrift<Sent, Read, Path, NamesIn<Sent> | NamesIn<Read>>
        | ([ItemOf<Sent>] extends [never] ? never : Drift<ItemOf<Sent>, ItemOf<Read>, Path>)
    : Path;

type FieldDrift<Sent, Read, Path extends string, Name extends string> = Name extends NamesIn<Sent> & NamesIn<Read>
  ? Drift<FieldOf<Sent, Name>, FieldOf<Read, Name>, `${Path}.${Name}`>
  : `${Path}.${Name}`;

/** Compiles only if the two sides differ in no more than the `Known` fields. */
type Agree<Found extends Known, Known = never> = Found;

/** The known differences are fields that the client doesn't document, unless a comment says otherwise. */
export type CheckedAnswers = [
  Agree<
    Drift<Answer<typeof taskAnswer>, TaskRecord>,
    '.approvalPayload' | '.assignedAt' | '.behind' | '.blocks' | '.checkpoint' | '.failedBefore' | '.position' | '.retriedIndex'
  >,
  Agree<Drift<Answer<typeof taskChangeAnswer>, TaskAnswer>, '.created'>,
  Agree<Drift<Answer<typeof stepsAnswer>, TaskSteps>, '.gaps' | '.pausedAfter'>,
  Agree<Drift<Answer<typeof outputAnswer>, TaskOutput>>,
  Agree<Drift<Answer<typeof updateAnswer>, TaskUpdate>>,
  Agree<Drift<Answer<typeof taskHeartbeatAnswer>, TaskHeartbeatAnswer>>,
  // Claims use the stream, on which payloads and results are JSON text.
  Agree<Drift<Answer<typeof claimedAnswer>, ClaimedTask>, '.after.omitted' | '.after.result' | '.payload' | '.answerSchema'>,
  // Nodes always send `load`, although the contract lets them omit it.
  Agree<
    Drift<Answer<typeof agentAnswer>, AgentRecord>,
    | '.breaker'
    | '.cells'
    | '.clocks'
    | '.drainEndsAt'
    | '.evidence'
    | '.heardBy'
    | '.learned'
    | '.load'
    | '.missingCells'
    | '.reported'
    | '.reportedMs'
    | '.steps'
    | '.repository'
    | '.soft'
  >,
  Agree<Drift<Answer<typeof heartbeatAnswer>, HeartbeatAnswer>>,
  // The client documents only what a status says about the cluster.
  Agree<Drift<Pick<Answer<typeof statusAnswer>, keyof ClusterStatus>, ClusterStatus>, '.members.labels' | '.members.spare'>,
  Agree<Drift<Answer<typeof batchAnswer>, BatchRecord>>,
  Agree<Drift<Answer<typeof rowAnswer>, RowRecord>, '.change'>,
  Agree<Drift<Answer<typeof changedRowsAnswer>, ChangedRows>, '.cursor' | '.withStep'>,
  Agree<Drift<Answer<typeof taskHistoryAnswer>, TaskPast>, `.ends${Drift<Answer<typeof taskAnswer>, TaskRecord>}`>,
  Agree<Drift<Answer<typeof taskHistoryAnswer>['ends'][number], EndRecord>, Drift<Answer<typeof taskAnswer>, TaskRecord>>,
  Agree<Drift<Answer<typeof statsAnswer>, HistoryStatsRecord>, '.buckets' | '.cursor' | '.missingCells'>,
  Agree<Drift<Answer<typeof keyAnswer>, KeyRecord>>,
  Agree<Drift<Answer<typeof sessionAnswer>, SessionRecord>>,
  Agree<Drift<Answer<typeof lifeAnswer>, Lifetime>, '.id'>,
  // The gates of a queue share their type with those of a task, which may have `or`.
  Agree<Drift<Answer<typeof queueAnswer>, QueueRecord>, '.closed.or' | '.level' | '.pause' | '.periodEndsAt' | '.tasks'>,
  Agree<Drift<Answer<typeof queueStatsAnswer>, QueueStatsRecord>>,
  Agree<Drift<Answer<typeof routesAnswer>, RouteTable>>,
  Agree<Drift<Answer<typeof groupAnswer>, GroupRecord>, '.generation'>,
  Agree<
    Drift<Answer<typeof scheduleAnswer>, ScheduleRecord>,
    `.task.${Exclude<keyof Answer<typeof taskAnswer>, keyof ScheduleRecord['task']>}`
  >,
  Agree<Drift<Answer<typeof mailboxAnswer>, MailboxRecord>>,
  Agree<Drift<Answer<typeof mailboxAnswer>['items'][number], MessageRecord>>,
  Agree<Drift<Answer<typeof reservedAnswer>, ReservationAnswer>>,
  Agree<Drift<Answer<typeof reservationAnswer>, ReservationRecord>>,
  Agree<Drift<Answer<typeof lockAnswer>, LockRecord>>,
  Agree<Drift<Answer<typeof lockAnswer>['holders'][number], LockHolderRecord>>,
  Agree<Drift<Answer<typeof lockAnswer>['waiters'][number], LockWaiterRecord>>,
  Agree<Drift<Answer<typeof brokenLockAnswer>, BrokenLockRecord>>,
];

/** The known differences are fields that travel in the path, or that the client doesn't offer in this argument. */
export type CheckedRequests = [
  Agree<Drift<TaskSubmission, Request<typeof taskBody>>, '.startAt'>,
  Agree<
    Drift<TaskQuery, Request<typeof tasksQuery>>,
    '.consistency' | '.cursor' | '.label' | '.limit' | '.order' | '.prefix' | '.search' | '.since' | '.until'
  >,
  Agree<Drift<AgentRegistration, Request<typeof agentBody>>, '.id'>,
  Agree<Drift<AgentReport, Request<typeof heartbeatBody>>, '.generation'>,
  Agree<Drift<GroupCheckpoint, Request<typeof checkpointBody>>, '.fence'>,
  Agree<Drift<ScheduleSettings, Request<typeof scheduleBody>>, '.lastTask' | '.name' | '.nextAt' | '.paused'>,
  Agree<Drift<NewMessage, Request<typeof messageBody>>, '.to'>,
  Agree<Drift<ReservationRequest, Request<typeof reserveBody>>>,
  Agree<Drift<KeyChange[], Request<typeof transactionBody>['changes']>>,
  Agree<Drift<RouteRule[], Request<typeof routesBody>['rules']>>,
];
