import { defined } from '../../src/core/assert.ts';
import type { Random } from '../../src/core/random.ts';
import type { Command, SessionCommand } from '../../src/state/commands.ts';
import { ClusterState } from '../../src/state/state.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import type { HistoryRecord } from '../../src/tasks/history-records.ts';
import type { StateLimits } from '../../src/tasks/limits.ts';
import type { Task, TaskState } from '../../src/tasks/task.ts';
import type { CommandSender } from '../clients/work/client-context.ts';
import { splitBatch } from '../invariants/command-batches.ts';
import type { AppliedCommand } from '../invariants/invariant.ts';

/** The kinds of steps, each with its share. */
export type Shares = readonly (readonly [share: number, step: () => void])[];

/** A state machine without a cluster. It applies each command at once. */
export class StateDriver implements CommandSender {
  readonly random: Random;
  readonly state: ClusterState;
  /** The records of the history that it has made. */
  readonly kept: HistoryRecord[] = [];
  /** The time of the next command. */
  ts = 1_800_000_000_000;
  onAccepted: ((command: Command, events: readonly StateEvent[], isStateAhead?: boolean) => void) | undefined;
  /** Called with rejected commands too. */
  onEveryCommand: ((applied: AppliedCommand) => void) | undefined;

  constructor(random: Random, limits: Partial<StateLimits> = {}) {
    this.random = random;
    this.state = new ClusterState(limits);
  }

  below(bound: number): number {
    return this.random.below(bound);
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  /** The value once in `count` times. */
  maybe<const T>(count: number, value: T): T | undefined {
    return this.oneIn(count) ? value : undefined;
  }

  pick<const T>(items: readonly T[]): T {
    return defined(items[this.below(items.length)], 'there is something to pick');
  }

  one<T>(items: Iterable<T>): T | undefined {
    const all = [...items];
    return all.length === 0 ? undefined : this.pick(all);
  }

  recent(...states: readonly TaskState[]): Task | undefined {
    return this.one([...this.state.tasks].filter(({ state }) => states.includes(state)));
  }

  send(command: Command, sender: Partial<SessionCommand> = {}): void {
    const events: StateEvent[] = [];
    const index = this.state.index + 1;
    const sent = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, ...sender, command };
    const whole = {
      index,
      command: sent,
      result: this.state.apply(index, this.ts, sent, events, this.kept),
      effects: events,
      isFirst: true,
    };
    for (const applied of splitBatch(whole)) {
      const { command: each, result, effects, isStateAhead } = applied;
      this.onEveryCommand?.(applied);
      if (result.ok && result.index === index) this.onAccepted?.(each.command, effects, isStateAhead);
    }
  }
}
