import { type Failure, failure, type FailureCode } from '../core/errors.ts';
import { versionWith } from '../core/state-rules.ts';
import type { Agent } from '../registry/agent.ts';
import type { Seat } from '../registry/seats.ts';
import { surplusDeadTasks, surplusDeadText } from '../tasks/retention.ts';
import type { RuleTable } from '../tasks/routing.ts';
import { type Run, sumOver, runText } from '../tasks/runs.ts';
import type { TaskApplyContext } from '../tasks/task-apply-context.ts';
import type { StoredTask } from '../tasks/stored-task.ts';
import { needsLength, type Task } from '../tasks/task.ts';
import type { Copies } from './copies.ts';
import type { Decisions } from './decisions.ts';
import type { IdempotencyKeys } from './idempotency.ts';
import type { KeyValue } from './key-value.ts';
import type { Locks } from './locks.ts';
import type { LoggedVotes } from './logged-votes.ts';
import type { EpochTable, MemberTable } from './members.ts';
import type { Messages } from './messages.ts';
import type { NotifierTable } from './notifier.ts';
import type { Placement } from './placement.ts';
import type { Reservations } from './reservations.ts';
import type { ResultValue } from './results.ts';
import type { Schedule } from './schedules.ts';
import type { Secrets } from './secrets.ts';
import type { Sessions } from './sessions.ts';
import type { Tokens } from './tokens.ts';

/** The state and the entry that is being applied: everything that a command may use. */
export interface ApplyContext extends TaskApplyContext {
  /** The version never falls. */
  raiseVersion(version: number): void;
  readonly rules: RuleTable;
  readonly schedules: Map<string, Schedule>;
  readonly keys: KeyValue;
  readonly locks: Locks;
  readonly sessions: Sessions;
  readonly idempotency: IdempotencyKeys;
  readonly members: MemberTable;
  readonly placement: Placement;
  readonly notifier: NotifierTable;
  readonly secrets: Secrets;
  readonly copies: Copies;
  readonly epochs: EpochTable;
  readonly decisions: Decisions;
  readonly votes: LoggedVotes;
  readonly tokens: Tokens;
  readonly messages: Messages;
  readonly reservations: Reservations;
  /** The key for their MACs, in hexadecimal digits. */
  readonly handles: { key: string | undefined };
}

/** The result of a command. A rejected command has changed nothing. */
export type CommandOutcome = { readonly ok: true; readonly value: ResultValue } | { readonly ok: false; readonly failure: Failure };

export const accepted = (value: ResultValue): CommandOutcome => ({ ok: true, value });
/** Rejects a command. The text becomes part of the state, so changing it needs a new state version. */
export const refused = (code: FailureCode, detail: string, data?: Failure['data']): CommandOutcome => ({
  ok: false,
  failure: failure(code, detail, data),
});

export const done: CommandOutcome = accepted({ kind: 'none' });

export function emitAgent(context: ApplyContext, agent: Agent, state: Agent['state'] | 'gone', reason: string | undefined): void {
  context.events.push({
    kind: 'agent',
    index: context.index,
    ts: context.ts,
    agent: agent.id,
    generation: agent.generation,
    state,
    reason,
  });
}

// Rejections that several commands share.

export const unknownAgent = (id: string): CommandOutcome => refused('unknown_agent', `no agent ${id} is registered`);

/** The command names an earlier registration of the agent. */
export const staleGeneration = ({ id, generation }: Agent): CommandOutcome =>
  refused('stale_generation', `agent ${id} has registered again since`, { generation });

export const unknownTask = (id: string): CommandOutcome => refused('unknown_task', `there is no task ${id}`);

export const unknownQueue = (name: string): CommandOutcome => refused('not_found', `there is no queue ${name}`);

export const unknownGroup = (name: string): CommandOutcome => refused('not_found', `there is no group ${name}`);

export const unknownSchedule = (name: string): CommandOutcome => refused('not_found', `there is no schedule ${name}`);

export const staleSeat = ({ fence }: Seat): CommandOutcome =>
  refused('stale_fence', 'the seat is no longer held under this fence', { fence });

export const wrongState = (task: StoredTask): CommandOutcome => refused('wrong_state', `the task is ${task.state}`, { state: task.state });

export const taskAccepted = (task: StoredTask): CommandOutcome =>
  accepted({ kind: 'task', task: task.id, state: task.state, created: false });

/** Reason why there is no room for more unfinished tasks. */
export function lackOfRoom(context: ApplyContext, added: readonly Run[]): CommandOutcome | undefined {
  const { tasks, limits, version } = context;
  const surplus = surplusDeadTasks(context);
  if (added.reduce((count, run) => count + run.length, tasks.live + surplus) > limits.maxTasks)
    return refused('overloaded', `there are as many tasks as this cluster keeps${deadAdvice(surplus)}`, { maxTasks: limits.maxTasks });
  const length = added.reduce((sum, run) => sum + runText(run) + (version < versionWith.allTextCounted ? 0 : sumOver(run, needsLength)), 0);
  return hasRoomFor(context, length)
    ? undefined
    : refused('overloaded', `payloads fill the room they have${deadAdvice(surplusDeadText(context))}`);
}

const deadAdvice = (surplus: number): string => (surplus > 0 ? '; dead tasks count too: run quorate dlq retry or quorate dlq purge' : '');

/** Whether unfinished tasks may have so much more text. */
export const hasRoomFor = ({ tasks, limits, version }: ApplyContext, length: number): boolean =>
  tasks.liveText +
    (version < versionWith.allTextCounted ? 0 : tasks.liveOtherText) +
    surplusDeadText({ tasks, limits, version }) +
    length <=
  limits.maxTaskText;

/**
 * Whether a task may end with so much text. One that an unfinished task names can't be removed to make room. It may use
 * more room than submissions, so that the graphs of a full cluster go on.
 */
export const mayEndWith = (context: ApplyContext, task: Task, length: number): boolean =>
  !context.tasks.graph.isNamed(task) || hasRoomFor(context, length - context.limits.maxTerminalText);

/** Reason why there is no room for this many more keys, or for so much more text in keys and values. */
export function lackOfKeyRoom({ keys, limits }: ApplyContext, added: number, growth: number): CommandOutcome | undefined {
  if (added > 0 && keys.size + added > limits.maxKeys)
    return refused('overloaded', 'there are as many keys as this cluster keeps', { maxKeys: limits.maxKeys });
  return growth > 0 && keys.text + growth > limits.maxKeyText
    ? refused('overloaded', 'keys and values fill the room they have')
    : undefined;
}
