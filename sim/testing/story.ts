import { inspect } from 'node:util';
import { isTerminal, type TaskState } from '../../src/tasks/task.ts';
import type { AppliedCommand, Invariant, NodeView } from '../invariants/invariant.ts';

export interface StoryLine {
  readonly atMs: number;
  readonly who: string;
  readonly text: string;
  readonly task: string | undefined;
}

/** A call of a handler, or a fault of a process. */
export interface Stretch {
  readonly who: string;
  readonly label: string;
  readonly fromMs: number;
  /** Undefined while a handler runs. */
  toMs: number | undefined;
  outcome: 'running' | 'success' | 'failure' | 'other' | 'fault';
}

/** Limit of the lines and stretches that are kept. */
const maxKept = 50_000;
/** Limit of the lines that are shown. */
const maxShown = 30;

/** The events of a run that concern its test: faults, calls of handlers, and what the log says about tasks. */
export class Story implements Invariant {
  readonly name = 'story';
  readonly lines: StoryLine[] = [];
  readonly stretches: Stretch[] = [];
  /** Calls of handlers that have not ended, in processes that still live. */
  readonly running = new Set<Stretch>();
  /** Tasks that have not ended. */
  readonly open = new Map<string, TaskState>();
  /** Tasks with which something went wrong. */
  readonly #troubled = new Set<string>();
  readonly now: () => number;
  calls = 0;

  constructor(now: () => number) {
    this.now = now;
  }

  tell(who: string, text: string, task?: string): void {
    if (this.lines.length < maxKept) this.lines.push({ atMs: this.now(), who, text, task });
  }

  add(who: string, label: string, forMs?: number): Stretch {
    const fromMs = this.now();
    const stretch: Stretch =
      forMs === undefined
        ? { who, label, fromMs, toMs: undefined, outcome: 'running' }
        : { who, label, fromMs, toMs: fromMs + forMs, outcome: 'fault' };
    if (this.stretches.length < maxKept) this.stretches.push(stretch);
    if (forMs !== undefined) return stretch;
    this.calls++;
    this.running.add(stretch);
    return stretch;
  }

  end(call: Stretch, outcome: Stretch['outcome']): void {
    if (this.running.delete(call)) Object.assign(call, { toMs: this.now(), outcome });
  }

  onCommand(_node: NodeView, { effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    for (const event of effects) {
      if (event.kind === 'step') this.tell('cluster', `step ${event.name} of ${event.task} is saved`, event.task);
      if (event.kind !== 'task') continue;
      const { task, state, reason, ran } = event;
      if (isTerminal(state)) this.open.delete(task);
      else this.open.set(task, state);
      if (ran !== undefined && state !== 'succeeded') this.#troubled.add(task);
      if (state !== 'assigned' && state !== 'running') this.tell('cluster', `${task} is ${state}${reason ? ` (${reason})` : ''}`, task);
    }
  }

  /** The tasks and handlers that have not ended, in words; empty if there are none. */
  unfinished(): string {
    const all = [
      ...[...this.running].map(({ who, label }) => `${who} still works on ${label}`),
      ...[...this.open].map(([task, state]) => `${task} is ${state}`),
    ];
    return `${all.slice(0, 4).join(', ')}${all.length > 4 ? `, and ${all.length - 4} more` : ''}`;
  }

  /** A table of the events. A long one leaves out the tasks that went well, and then its middle. */
  table(): readonly string[] {
    const { lines } = this;
    const notable = lines.filter(({ task }) => task === undefined || this.#troubled.has(task));
    const chosen = lines.length > maxShown && notable.length > 0 ? notable : lines;
    const shown = chosen.toSpliced(maxShown / 2, Math.max(0, chosen.length - maxShown));
    const width = Math.max(...shown.map(({ who }) => who.length));
    const rows = shown.map(({ atMs, who, text }) => `${(atMs / 1000).toFixed(3).padStart(8)} s  ${who.padEnd(width)}  ${cut(text, 110)}`);
    if (chosen.length > maxShown) rows.splice(maxShown / 2, 0, '       …');
    return shown.length < lines.length ? [...rows, `  (${lines.length - shown.length} more events are left out)`] : rows;
  }
}

/** The first line of what was thrown. */
export function wordsOf(error: unknown): string {
  const [first = ''] = (error instanceof Error ? error.message || error.name : inspect(error)).split('\n');
  return cut(first, 200);
}

export const cut = (text: string, length: number): string => (text.length > length ? `${text.slice(0, length - 1)}…` : text);
