import type { AgentId, LogIndex, NodeId, TaskId } from '../core/ids.ts';
import type { StepKind } from '../core/steps.ts';
import type { AgentState } from '../registry/agent.ts';
import type { TaskOptions } from './task-options.ts';
import type { Task, TaskState } from './task.ts';

/** A change made by a command, for watchers. Every node derives the same events from the log. */
export type StateEvent = Change & {
  /** Id of the token that gave the command. */
  readonly by?: string;
};

/** Changes of a queue. `dropped`: a dead task was removed. `skipped`: a date of a schedule made no task. */
export type QueueChange =
  'set' | 'deleted' | 'paused' | 'resumed' | 'normal' | 'warning' | 'full' | 'exhausted' | 'outage' | 'recovered' | 'dropped' | 'skipped';

/** Changes of a reservation. `lost`: its agent is down, has left or has registered again. */
export type ReservationChange = 'granted' | 'renewed' | 'released' | 'expired' | 'lost';

/**
 * Changes of a lock's ticket. `joined`: it is new in the line. `released`: its client has returned it. `revoked`: the
 * token of a waiter has ended. After `broken` and `kept`, its slot is still taken until `released` or `expired`.
 */
export type LockChange = 'joined' | 'granted' | 'released' | 'expired' | 'revoked' | 'broken' | 'kept';

/** Changes of a member. `promoted`: it became a voter. `demoted`: it stopped being one. */
export type MemberStep = 'joined' | 'promoted' | 'demoted' | 'left' | 'leader';

/** An attempt that has ended. Its outcome is `other` if it says nothing about the agent. */
export interface EndedAttempt {
  readonly agent: AgentId;
  readonly ms: number;
  readonly outcome: 'success' | 'failure' | 'other';
  /** The amounts that the agent has reported, by unit; absent without any. */
  readonly usage?: Readonly<Record<string, number>>;
}

type Change =
  | {
      readonly kind: 'task';
      readonly index: LogIndex;
      readonly ts: number;
      readonly task: TaskId;
      readonly type: string;
      readonly state: TaskState;
      readonly attempt: number;
      readonly fence: number;
      readonly agent: AgentId | undefined;
      readonly reason: string | undefined;
      readonly queue: string;
      readonly correlation?: string | undefined;
      readonly traceparent?: string | undefined;
      /** With an assignment: for how long the task had been due. */
      readonly waitedMs?: number | undefined;
      /** Set if the task has left its agent. */
      readonly ran?: EndedAttempt | undefined;
      /** Progress that the agent reported. If set, nothing else has changed, and the event is not in the log. */
      readonly progress?: number;
      /** The agent's words about its progress. */
      readonly note?: string;
    }
  /** A step was saved, or a wait has ended. The event lacks its value. */
  | {
      readonly kind: 'step';
      readonly index: LogIndex;
      readonly ts: number;
      readonly task: TaskId;
      readonly name: string;
      readonly type: StepKind;
      readonly fence: number;
      readonly startedTs: number;
      readonly failed: boolean;
      /** These four are the task's. */
      readonly taskType: string;
      readonly queue: string;
      readonly correlation?: string | undefined;
      readonly traceparent?: string | undefined;
    }
  | {
      readonly kind: 'agent';
      readonly index: LogIndex;
      readonly ts: number;
      readonly agent: AgentId;
      readonly generation: number;
      readonly state: AgentState | 'gone';
      readonly reason: string | undefined;
    }
  | {
      readonly kind: 'queue';
      readonly index: LogIndex;
      readonly ts: number;
      readonly queue: string;
      readonly change: QueueChange;
      readonly task: string | undefined;
      /** Why a date was `skipped`. */
      readonly reason?: string;
    }
  /** A group's seat has a new holder, or none. */
  | {
      readonly kind: 'seat';
      readonly index: LogIndex;
      readonly ts: number;
      readonly group: string;
      readonly holder: AgentId | undefined;
      readonly fence: number;
      readonly former: AgentId | undefined;
    }
  | { readonly kind: 'breaker'; readonly index: LogIndex; readonly ts: number; readonly agent: AgentId; readonly state: 'open' | 'closed' }
  /** A message waits for the agent. The event lacks its text, which only that agent may read. */
  | {
      readonly kind: 'message';
      readonly index: LogIndex;
      readonly ts: number;
      readonly agent: AgentId;
      readonly number: LogIndex;
      readonly from: string;
      /** Messages that were dropped since the agent last marked any as read. */
      readonly dropped: number;
    }
  | {
      readonly kind: 'reservation';
      readonly index: LogIndex;
      readonly ts: number;
      readonly id: string;
      readonly agent: AgentId;
      readonly path: string;
      readonly fence: number;
      readonly change: ReservationChange;
    }
  | {
      readonly kind: 'lock';
      readonly index: LogIndex;
      readonly ts: number;
      readonly lock: string;
      /** The same in all events of one ticket: the index at which it has joined. */
      readonly number: LogIndex;
      readonly change: LockChange;
      readonly owner: string | undefined;
      /** Set once the ticket has got the lock. */
      readonly fence: number | undefined;
    }
  | {
      readonly kind: 'member';
      readonly index: LogIndex;
      readonly ts: number;
      readonly change: MemberStep;
      readonly node: NodeId;
      readonly name: string;
      readonly term: number;
    }
  /** A decision of the members was carried out. */
  | {
      readonly kind: 'decision';
      readonly index: LogIndex;
      readonly ts: number;
      readonly proposal: string;
      /** The proposal's kind. */
      readonly decided: string;
      readonly subject: string;
      readonly epoch: number;
    }
  | { readonly kind: 'key'; readonly index: LogIndex; readonly ts: number; readonly key: string; readonly version: LogIndex | undefined };

/** The fields by which a caller finds the events of its own tasks. None, if the task has neither. */
export function tagsOf({ extras }: Task): Pick<TaskOptions, 'correlation' | 'traceparent'> | undefined {
  if (extras?.correlation === undefined && extras?.traceparent === undefined) return undefined;
  return { correlation: extras.correlation, traceparent: extras.traceparent };
}
