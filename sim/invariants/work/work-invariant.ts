import type { Command } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import type { QueueModel, ModelledAgent, QueuedTask } from '../../model/queue-model.ts';

/** A task that starts, or could start, at the log's time `ts`. */
export interface Start {
  readonly task: QueuedTask;
  readonly ts: number;
}

/** A property of queues, gates or groups. Each hook returns what is wrong, or undefined. */
export interface WorkInvariant {
  readonly name: string;
  /** An accepted command; the model doesn't have it yet. */
  onCommand?(queueModel: QueueModel, command: Command, effects: readonly StateEvent[], ts: number): string | undefined;
  /** An event; the model has all earlier ones. */
  onEvent?(queueModel: QueueModel, event: StateEvent, command: Command): string | undefined;
  /** An assignment; the model doesn't have it yet. */
  onStart?(queueModel: QueueModel, start: Start, agent: ModelledAgent): string | undefined;
  /** The model has this event too. */
  afterEvent?(queueModel: QueueModel, event: StateEvent, command: Command): string | undefined;
  /** The model has the command and all its events. */
  afterCommand?(queueModel: QueueModel, state: ClusterState): string | undefined;
  /** Compares a state with the model. Called from time to time, also with a copy restored from its snapshot. */
  onState?(queueModel: QueueModel, state: ClusterState): string | undefined;
  /** Called with such a copy only, which it may change. */
  onCopy?(queueModel: QueueModel, state: ClusterState): string | undefined;
}

/** The first thing that is wrong with one of the items. */
export function firstFlaw<T>(items: Iterable<T>, flawOf: (item: T) => string | undefined): string | undefined {
  for (const item of items) {
    const flaw = flawOf(item);
    if (flaw !== undefined) return flaw;
  }
  return undefined;
}

/** A `Tick` that moves no task has found none due. */
export const isIdleTick = ({ op }: Command, effects: readonly StateEvent[]): boolean =>
  op === 'Tick' && effects.every(({ kind }) => kind !== 'task');

export const unless = (holds: boolean, flaw: () => string): string | undefined => (holds ? undefined : flaw());
