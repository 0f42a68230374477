import type { Registry } from '../../registry/registry.ts';
import type { Seats } from '../../registry/seats.ts';
import type { Batches } from '../batches.ts';
import type { Queue, Queues } from '../queues.ts';
import type { TaskTable } from '../task-table.ts';
import type { Task } from '../task.ts';

/** The part of the state that gates read. */
export interface GateTables {
  readonly version: number;
  readonly tasks: TaskTable;
  readonly queues: Queues;
  readonly batches: Batches;
  readonly registry: Registry;
  readonly seats: Seats;
  /** The tokens that registered the agents. */
  readonly tokens: { get(id: string): { readonly swarm: string | undefined } | undefined };
}

/** Why a gate is closed, for people. */
export interface GateReason {
  /** It begins with a word of ours and never with a name, so that a page may write it as a sentence. */
  readonly detail: string;
  /** The command that opens it. */
  readonly next?: string | undefined;
  /** Another command that would. */
  readonly or?: string | undefined;
}

/** A condition of a task's own. */
export interface TaskGate {
  readonly name: 'after' | 'approval' | 'wait' | 'task-budget' | 'time' | 'key' | 'batch' | 'batch-budget' | 'race' | 'agreement';
  isClosed(tables: GateTables, task: Task, ts: number): boolean;
  why(tables: GateTables, task: Task, ts: number): GateReason;
}

/** A limit on the starts of a queue. `held` is the number of its tasks that agents have. */
export interface QueueGate {
  readonly name: 'paused' | 'running' | 'rate' | 'budget' | 'outage';
  /** How many more tasks may start at `ts`; Infinity if the gate sets no limit. */
  room(queue: Queue, held: number, ts: number): number;
  why(queue: Queue, held: number, ts: number): GateReason;
  /** When the closed gate may open by itself. Without it, only a command or the end of an attempt opens the gate. */
  opensTs?(queue: Queue, ts: number): number | undefined;
  /** Counts a start. */
  onAssigned?(queue: Queue, ts: number): void;
}

/** Returns for example `350 ms`, `8 s` or `3 min`. `apply` stores it, so it can't depend on the data of `Intl`. */
export function spanText(ms: number): string {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 120_000) return `${Math.round(ms / 1000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} days`;
}

/** Returns for example `running at a2 for 12 s`. */
export function whereText({ state, agent, assignedTs, endedTs }: Task, ts: number): string {
  const isHeld = agent !== undefined && assignedTs !== undefined && endedTs === undefined;
  return isHeld ? `${state} at ${agent} for ${spanText(ts - assignedTs)}` : state;
}

/** Returns the text in quotes after a separator, shortened; nothing if there is none. */
export const quoted = (before: string, text: string | undefined): string =>
  text === undefined ? '' : `${before}${JSON.stringify(text.slice(0, 200))}`;

/** Tasks or signals that an explanation names. */
const maxNamed = 3;

export const firstOf = <Item>(items: readonly Item[], textOf: (item: Item) => string): string =>
  items.slice(0, maxNamed).map(textOf).join(', ') + (items.length > maxNamed ? ` and ${items.length - maxNamed} more` : '');

/** The end of a sentence about a task whose cost is unknown. */
export const unreportedText = (unit: string): string =>
  `succeeded without reporting ${unit}, so the budget can't count it; make the worker report ${unit}${unit.toLowerCase() === 'usd' ? ' (a model needs --price)' : ''}, and then set the budget again`;
