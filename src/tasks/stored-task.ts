import type { TaskId } from '../core/ids.ts';
import type { JsonText, Task, TaskExtras } from './task.ts';

/** The fields in which the tasks of a run differ. */
export type OwnFields = Pick<Task, 'id' | 'place' | 'payload' | 'digest' | 'extras' | 'fence' | 'result'>;

/** All others. Such a record never changes: a transition gives its tasks a new one. */
export interface SharedFields extends Omit<Task, keyof OwnFields> {
  /** As submitted, so that a revived task gets the same time again. */
  readonly deadlineMs: number | undefined;
  /** Until then, the task avoids the agents in `excluded` while others could take it. */
  readonly exclusionEndsTs: number;
  /** Identifies the tasks that the same agents can do. Derived, so not in snapshots. */
  readonly signature: string;
}

/** New values for the fields of one task. */
export type TaskChanges = Partial<Omit<SharedFields, 'createdIndex' | 'queue'> & Pick<OwnFields, 'extras'>>;

/** A record with these values. All come from this one literal, so that V8 gives them one layout. */
export const sharedFields = (from: SharedFields): SharedFields => ({
  queue: from.queue,
  type: from.type,
  requires: from.requires,
  swarm: from.swarm,
  priority: from.priority,
  maxAttempts: from.maxAttempts,
  leaseMs: from.leaseMs,
  deadlineMs: from.deadlineMs,
  deadlineTs: from.deadlineTs,
  backoff: from.backoff,
  signature: from.signature,
  state: from.state,
  attempt: from.attempt,
  releases: from.releases,
  agent: from.agent,
  generation: from.generation,
  via: from.via,
  checkpoint: from.checkpoint,
  error: from.error,
  createdIndex: from.createdIndex,
  createdTs: from.createdTs,
  notBeforeTs: from.notBeforeTs,
  assignedTs: from.assignedTs,
  endedTs: from.endedTs,
  cancelReason: from.cancelReason,
  excluded: from.excluded,
  exclusionEndsTs: from.exclusionEndsTs,
  history: from.history,
});

/**
 * The state machine's own copy of a task. Tasks that were submitted together, and to which the same has happened since,
 * point to one record of `SharedFields`. So a task is small, and a whole run (`runs.ts`) changes with one new record.
 * Only `TaskTable` may change a task in it, which keeps the indexes consistent.
 */
export class StoredTask implements Task, SharedFields {
  readonly id: TaskId;
  readonly place: number;
  readonly payload: JsonText;
  readonly digest: string;
  extras: TaskExtras | undefined;
  fence: number;
  result: JsonText | undefined;
  shared: SharedFields;

  constructor(own: OwnFields, shared: SharedFields) {
    this.id = own.id;
    this.place = own.place;
    this.payload = own.payload;
    this.digest = own.digest;
    this.extras = own.extras;
    this.fence = own.fence;
    this.result = own.result;
    this.shared = shared;
  }

  /** A copy with these changes, which is in no table. */
  with(changes: TaskChanges): StoredTask {
    const { extras, ...shared } = changes;
    const copy = new StoredTask(this, Object.assign(sharedFields(this.shared), shared));
    if ('extras' in changes) copy.extras = extras;
    return copy;
  }

  /** All fields in one plain object. */
  toJSON(): Task & SharedFields {
    const { id, place, payload, digest, extras, fence, result } = this;
    return { id, place, payload, digest, extras, fence, result, ...this.shared };
  }

  get queue(): SharedFields['queue'] {
    return this.shared.queue;
  }
  get type(): SharedFields['type'] {
    return this.shared.type;
  }
  get requires(): SharedFields['requires'] {
    return this.shared.requires;
  }
  get swarm(): SharedFields['swarm'] {
    return this.shared.swarm;
  }
  get priority(): SharedFields['priority'] {
    return this.shared.priority;
  }
  get maxAttempts(): SharedFields['maxAttempts'] {
    return this.shared.maxAttempts;
  }
  get leaseMs(): SharedFields['leaseMs'] {
    return this.shared.leaseMs;
  }
  get deadlineMs(): SharedFields['deadlineMs'] {
    return this.shared.deadlineMs;
  }
  get deadlineTs(): SharedFields['deadlineTs'] {
    return this.shared.deadlineTs;
  }
  get backoff(): SharedFields['backoff'] {
    return this.shared.backoff;
  }
  get signature(): SharedFields['signature'] {
    return this.shared.signature;
  }
  get state(): SharedFields['state'] {
    return this.shared.state;
  }
  get attempt(): SharedFields['attempt'] {
    return this.shared.attempt;
  }
  get releases(): SharedFields['releases'] {
    return this.shared.releases;
  }
  get agent(): SharedFields['agent'] {
    return this.shared.agent;
  }
  get generation(): SharedFields['generation'] {
    return this.shared.generation;
  }
  get via(): SharedFields['via'] {
    return this.shared.via;
  }
  get checkpoint(): SharedFields['checkpoint'] {
    return this.shared.checkpoint;
  }
  get error(): SharedFields['error'] {
    return this.shared.error;
  }
  get createdIndex(): SharedFields['createdIndex'] {
    return this.shared.createdIndex;
  }
  get createdTs(): SharedFields['createdTs'] {
    return this.shared.createdTs;
  }
  get notBeforeTs(): SharedFields['notBeforeTs'] {
    return this.shared.notBeforeTs;
  }
  get assignedTs(): SharedFields['assignedTs'] {
    return this.shared.assignedTs;
  }
  get endedTs(): SharedFields['endedTs'] {
    return this.shared.endedTs;
  }
  get cancelReason(): SharedFields['cancelReason'] {
    return this.shared.cancelReason;
  }
  get excluded(): SharedFields['excluded'] {
    return this.shared.excluded;
  }
  get exclusionEndsTs(): SharedFields['exclusionEndsTs'] {
    return this.shared.exclusionEndsTs;
  }
  get history(): SharedFields['history'] {
    return this.shared.history;
  }
}
