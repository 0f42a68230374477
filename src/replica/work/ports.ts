import type { Answer } from '../../core/errors.ts';
import type { LogIndex } from '../../core/ids.ts';
import type { Command } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';
import type { Question, Reply } from '../../wire/questions.ts';

// The ways from this folder to the log and to the leader. `requests` provides them, and nothing here imports it.

export interface Proposer {
  /** Proposes a command from any node, and answers once this node has applied it. */
  submit(command: Command, idempotencyKey: undefined, deadlineMs: number, done: (answer: Answer<CommandResult>) => void, by?: string): void;
  /** Adds a command to the leader's next entry. Losing or repeating it must do no harm. */
  add(command: Command): void;
  /** The time that the leader's next entry gets. */
  now(): number;
}

/** Proposes a decision of the leader at once. Returns its index, or undefined if Raft accepts nothing at present. */
export type Propose = (command: Command) => LogIndex | undefined;

/** Commands that this leader has just proposed. They are not committed. */
export interface Proposed {
  /** Index of the last one. */
  readonly index: LogIndex;
  readonly ts: number;
  readonly commands: readonly Command[];
}

export type Respond = (reply: Reply) => void;

export interface LeaderPort {
  ask(question: Question, done: Respond): void;
}
