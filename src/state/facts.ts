import type { AgentId } from '../core/ids.ts';
import type { StepTables } from './steps.ts';
import type { Subject } from './subject.ts';
import type { Scope } from './tokens.ts';
import type { Submission } from './work-fields.ts';

/**
 * How a command adds to the state.
 *
 * - `data` finishes no work, so a node that is short of disk space or memory refuses it first.
 * - `work` is needed to finish work, so it may use half of the space that is kept free.
 * - `little` frees room, or all commands of its kind together add little. It is never refused.
 */
export type Growth = 'data' | 'work' | 'little';

/**
 * The names whose hash chooses a command's cell. Several `keys` or `tasks` must share a part in braces. A `name` is
 * that of one task, group or schedule; without one, any cell takes the command.
 */
export type CellNames =
  { readonly keys: readonly string[] } | { readonly tasks: readonly string[] } | { readonly name: string | undefined };

/**
 * The nodes that may bring a command into the log.
 *
 * - `member`: any node.
 * - `voter`: for commands that administer the cluster, because a learner needs only a join token.
 * - `signer`: only the node in the command's field `node`.
 * - `leader`: for the leader's own decisions. `leaderSince` says the same from a state version on.
 */
export type CommandSender = 'member' | 'voter' | 'signer' | 'leader' | { readonly leaderSince: number };

/**
 * Everything that a node has to know of a command on its way into the log. The first seven facts have no default, so
 * that a new command doesn't compile until its author has decided each.
 */
export interface CommandFacts<Command> {
  readonly growth: Growth | ((command: Command) => Growth);
  /** The keys, agents or tasks that it concerns, so that a token's limits apply. `apply` enforces them too. */
  readonly subject: 'none' | ((command: Command) => Subject);
  /** The cell that accepts it. With `any`, it is for the cell that it is sent to. */
  readonly cell: 'any' | ((command: Command) => CellNames);
  readonly sender: CommandSender;
  /** The scope that permits it on a stream. Choose `never` if its route checks more than `check` does. */
  readonly streamScope: Scope | 'never';
  /**
   * How long `apply` may take, which limits the commands in one entry. `usual` is up to a millisecond in a large state,
   * and `quick` microseconds in any. A command that may take longer counts its steps (`steps.ts`).
   */
  readonly steps: 'quick' | 'usual' | ((command: Command, state: StepTables) => number);
  /**
   * Says what is wrong with a client's input, beyond the bounds of the fields. HTTP and the stream ask before they
   * propose. `apply` never asks, so a rule may change without a state version.
   */
  readonly check: 'none' | ((command: Command) => string | undefined);

  /** Its field with JSON text. The stream parses the text before it proposes, because no route has. */
  readonly json?: (command: Command) => JsonInput;
  /** The tasks that it submits, at once or later. */
  readonly submissions?: (command: Command) => readonly Submission[];
  /** The agents that may lose their group's seat by it, also through a breaker. The leader names heirs first. */
  readonly unseats?: (command: Command, state: Pick<StepTables, 'tasks'>) => readonly (AgentId | undefined)[];
  /** The fields from which the audit picks names, if they are not the command's own. */
  readonly audited?: (command: Command) => object;
  /** Lets a batch carry commands of this kind. Nothing that `apply` makes may then need an index of its own. */
  readonly batch?: BatchFacts<Command>;
}

export interface BatchFacts<Command> {
  /** The key or task that it changes. Undefined if this command must be sent singly. */
  target(command: Command): string | undefined;
}

export interface JsonInput {
  readonly field: string;
  readonly text: string;
}
