import type { Failure, FailureCode } from '../core/errors.ts';
import type { TaskId } from '../core/ids.ts';
import type { Command, SingleCommand } from './commands.ts';
import { type CommandResult, type ResultValue, shortened } from './results.ts';

/** Further long failures of a batch lose their texts, so that its result fits into one record of a snapshot. */
const maxLongFailures = 16;

/** The value of a batch whose commands have these results. It usually has one span. */
export function batchValueOf(commands: readonly SingleCommand[], results: readonly CommandResult[]): ResultValue {
  const spans: { count: number; result: CommandResult }[] = [];
  let at = 0;
  for (const result of results) {
    const last = spans[spans.length - 1];
    const command = commands[at++];
    if (last !== undefined && continues(last.result, result, command)) last.count++;
    else spans.push({ count: 1, result });
  }
  const long = spans.filter(({ result }) => shortened(result) !== result);
  for (const span of long.slice(maxLongFailures)) span.result = shortened(span.result);
  return { kind: 'batch', spans };
}

/** The result of each of `commandsIn(command)`. If a batch was rejected as a whole, that is the result of each. */
export function resultsIn(command: Command, result: CommandResult): readonly CommandResult[] {
  if (command.op !== 'Batch') return [result];
  if (!result.ok || result.value.kind !== 'batch') return command.commands.map(() => result);
  const results: CommandResult[] = [];
  for (const { count, result: first } of result.value.spans) {
    results.push(first);
    for (let more = 1; more < count; more++) results.push(continued(first, command.commands[results.length]));
  }
  return results;
}

/** The number of commands that were rejected with this code: in a batch, or else 0 or 1. */
export function countRejected(result: CommandResult, code: FailureCode): number {
  if (!result.ok) return Number(result.failure.code === code);
  return result.value.kind === 'batch'
    ? result.value.spans.reduce((sum, span) => sum + span.count * countRejected(span.result, code), 0)
    : 0;
}

/** The result of a later command in a span: that of the first, but for its own task. */
function continued(first: CommandResult, command: SingleCommand | undefined): CommandResult {
  const task = taskOf(command);
  if (!first.ok || first.value.kind !== 'task' || task === undefined) return first;
  const { state, created } = first.value;
  return { ok: true, index: first.index, value: { kind: 'task', task, state, created } };
}

/** Whether `continued(first, command)` equals `result`. */
function continues(first: CommandResult, result: CommandResult, command: SingleCommand | undefined): boolean {
  if (first.index !== result.index) return false;
  if (!first.ok || !result.ok) return !first.ok && !result.ok && isSameFailure(first.failure, result.failure);
  const { value } = result;
  if (first.value.kind === 'saved') return value.kind === 'saved' && value.next === first.value.next;
  if (first.value.kind === 'key') return value.kind === 'key' && value.version === first.value.version;
  if (first.value.kind !== 'task' || value.kind !== 'task') return first.value.kind === 'none' && value.kind === 'none';
  return value.task === taskOf(command) && value.state === first.value.state && value.created === first.value.created;
}

const taskOf = (command: SingleCommand | undefined): TaskId | undefined =>
  command?.op === 'SubmitTask' || command?.op === 'CompleteTask' || command?.op === 'ReleaseTask' || command?.op === 'WaitTask'
    ? command.task
    : undefined;

const isSameFailure = (a: Failure, b: Failure): boolean =>
  a.code === b.code && a.detail === b.detail && JSON.stringify(a.data) === JSON.stringify(b.data);
