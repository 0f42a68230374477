import type { LogFields } from '../../src/core/logger.ts';
import type { AppliedCommand } from './invariant.ts';

/** Names of nodes, numbers and hashes, and lists of them. They would make each copy of a message a new one. */
const variable = /\b(?:n?\d[\w.]*|[\da-f]{8,}|12D3\w+)\b(?:(?:,| and|) (?:n\d+|12D3\w+)\b)*/g;

/** A log message without its variable parts. */
export const shapeOf = (message: string): string => message.replaceAll(variable, '#');

/** Collects what a run has reached besides Raft's transitions: log messages, results of commands, states of tasks. */
export class Coverage {
  readonly #seen = new Set<string>();
  readonly #messages = new Set<string>();

  /** The fields `state` and `class` count too: they tell one kind of split, or of a link's trouble, from another. */
  logged({ state, class: kind }: LogFields, message: string): void {
    const details = [state, kind].filter((each) => typeof each === 'string');
    this.#messages.add(details.length === 0 ? message : `${message}: ${details.join(', ')}`);
  }

  applied({ command: { command }, result, effects }: AppliedCommand): void {
    this.#seen.add(`command ${command.op} ${result.ok ? 'ok' : result.failure.code}`);
    for (const event of effects)
      if (event.kind === 'task') this.#seen.add(event.reason === undefined ? `task ${event.state}` : `task ${event.state} ${event.reason}`);
  }

  /** Like `command CompleteTask stale_fence`, `log snapshot installed` and `task pending lease_expired`. */
  names(): readonly string[] {
    return [...new Set([...this.#seen, ...[...this.#messages].map((message) => `log ${shapeOf(message)}`)])].toSorted();
  }
}
