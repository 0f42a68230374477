import { defined } from '../../src/core/assert.ts';
import { resultsIn } from '../../src/state/batch-results.ts';
import { commandsIn, type SessionCommand, type SingleCommand } from '../../src/state/commands.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import type { AppliedCommand } from './invariant.ts';

/** The commands of a batch as their callers gave them, or else the command itself. */
export function callsIn<Sent extends Pick<SessionCommand, 'command' | 'idempotencyKey'>>(sent: Sent): readonly Sent[] {
  const { command } = sent;
  if (command.op !== 'Batch') return [sent];
  return command.commands.map((each, at) => ({ ...sent, command: each, idempotencyKey: command.idempotencyKeys?.[at] }));
}

/**
 * Splits a command batch, so that every invariant judges each command as if it had come singly. A command's effects
 * begin with the first event of its key or task.
 */
export function splitBatch(applied: AppliedCommand): readonly AppliedCommand[] {
  const { command } = applied.command;
  if (command.op !== 'Batch') return [applied];
  const results = resultsIn(command, applied.result);
  const places = new Map(commandsIn(command).map((each, at) => [nameIn(each), at]));
  const isDone = results.map(({ ok, index }) => ok && index === applied.index);
  const effects = results.map((): StateEvent[] => []);
  let current = Math.max(0, isDone.indexOf(true));
  for (const event of applied.effects) {
    const place = event.kind === 'key' || event.kind === 'task' ? places.get(nameIn(event)) : undefined;
    // A task whose own command was rejected may still go on, as the successor of another.
    if (place !== undefined && (isDone[place] === true || event.kind === 'key')) current = Math.max(current, place);
    effects[current]?.push(event);
  }
  return callsIn(applied.command).map((call, place) => ({
    ...applied,
    command: call,
    result: defined(results[place], 'each command of a batch has a result'),
    effects: effects[place] ?? [],
    place,
    isStateAhead: place < isDone.lastIndexOf(true),
  }));
}

const nameIn = (one: SingleCommand | StateEvent): string | undefined => ('key' in one ? one.key : 'task' in one ? one.task : undefined);
