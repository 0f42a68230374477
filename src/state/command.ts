import type { AgentId } from '../core/ids.ts';
import { textHash } from '../tasks/text-hash.ts';
import { type Columns, columnsOf } from './columns.ts';
import type { BatchFacts, CellNames, CommandFacts, Growth, JsonInput } from './facts.ts';
import type { ApplyContext, CommandOutcome } from './apply-context.ts';
import { constant, type Field, type Fields, Flaw, group, type ValuesOf } from './field.ts';
import type { StepTables } from './steps.ts';
import type { Subject } from './subject.ts';
import type { Submission } from './work-fields.ts';

/** The fields, preceded by the command's name. */
type Named<Op extends string, F extends Fields> = F & { readonly op: Field<Op> };

interface Description<Op extends string, F extends Fields> extends CommandFacts<ValuesOf<Named<Op, F>>> {
  readonly op: Op;
  /** Identifies the command in the log. Its meaning never changes: another layout needs another number. */
  readonly number: number;
  /** The state version that introduced it; 1 by default. */
  readonly since?: number;
  /** In the order of the log. */
  readonly fields: F;
  /**
   * The part that two copies of one request have in common; by default all fields. It leaves out what a node adds, such
   * as a generated task id or its own name. Idempotency keys store its hash, so it must never change.
   */
  essence?(command: ValuesOf<Named<Op, F>>): unknown;
  /**
   * Executes the command. Every command has a result, and a rejected one has changed nothing. Must use nothing but its
   * arguments.
   */
  apply(context: ApplyContext, command: ValuesOf<Named<Op, F>>): CommandOutcome;
  /** Executes the commands of a batch, with the same effect and outcomes as `apply` for one after the other. */
  applyRun?(context: ApplyContext, commands: readonly ValuesOf<Named<Op, F>>[]): readonly CommandOutcome[];
}

/** The `CommandFacts` in one form, whether the description has a word, a function or nothing. */
interface Facts<Command> extends Pick<CommandFacts<object>, 'sender' | 'streamScope'> {
  readonly isQuick: boolean;
  readonly batch: BatchFacts<Command> | undefined;
  growth(command: Command): Growth;
  subject(command: Command): Subject;
  cell(command: Command): CellNames;
  /** 0 unless it counts them. */
  steps(command: Command, state: StepTables): number;
  check(command: Command): string | undefined;
  json(command: Command): JsonInput | undefined;
  submissions(command: Command): readonly Submission[];
  unseats(command: Command, state: Pick<StepTables, 'tasks'>): readonly (AgentId | undefined)[];
  audited(command: Command): object;
}

/** The layout of a kind of command in the log. */
export interface CommandCodec<Op extends string = string, Command extends object = object> {
  readonly op: Op;
  readonly number: number;
  /** The lowest state version that knows the command with all the fields that it has. */
  versionOf(command: Command): number;
  /** The lowest state version that knows the command with so many fields, even if they are null. */
  versionOfSize(size: number): number;
  /** The most fields that it has in this release. */
  readonly size: number;
  /** Reads the fields from position `at` to the end. */
  read(values: readonly unknown[], at: number): Command | Flaw;
  /** Appends the number and the fields. */
  write(command: Command, to: unknown[]): void;
}

/** A kind of command, as the log, the interfaces and the state machine use it. */
export interface CommandType<Op extends string = string, Command extends object = object>
  extends CommandCodec<Op, Command>,
    Facts<Command> {
  /** Its layout in a batch. */
  readonly columns: Columns<Command>;
  /** Equal for two copies of the same request. */
  fingerprint(command: Command): string;
  apply(context: ApplyContext, command: Command): CommandOutcome;
  applyRun(context: ApplyContext, commands: readonly Command[]): readonly CommandOutcome[];
}

/** Describes a command in one place. Its codec, limits, rights, cost and effect follow from the description. */
export function command<Op extends string, F extends Fields>(description: Description<Op, F>): CommandType<Op, ValuesOf<Named<Op, F>>> {
  const { op, number, since = 1 } = description;
  const fields: Named<Op, F> = { op: constant(op), ...description.fields };
  const body = group(fields);
  const oldSize = body.size - (body.later ?? 0);
  const write = (given: ValuesOf<Named<Op, F>>, to: unknown[]): unknown[] => {
    const least = to.length + oldSize;
    body.write(given, to);
    // Drops newer fields that are empty, so that the bytes are those that an older release writes.
    while (to.length > least && to[to.length - 1] === null) to.pop();
    return to;
  };
  return {
    op,
    number,
    ...factsOf(description),
    size: body.size,
    columns: columnsOf(fields),
    versionOf: (given) => Math.max(since, body.versionOf?.(given) ?? 1),
    versionOfSize: (size) => body.added?.[size - oldSize - 1] ?? since,
    read(values, at) {
      const size = values.length - at;
      if (size < oldSize || size > body.size) return new Flaw(`${op} has ${body.size} fields, not ${size}`, size > body.size);
      const read = body.read(values, at);
      return read instanceof Flaw ? read.in(op) : read;
    },
    write(given, to) {
      to.push(number);
      write(given, to);
    },
    fingerprint(given) {
      const written = write(given, []);
      const essence = description.essence === undefined ? (written.length === 1 ? written[0] : written) : description.essence(given);
      return `${op}:${textHash(JSON.stringify(essence))}`;
    },
    apply: (context, given) => description.apply(context, given),
    applyRun: (context, run) => description.applyRun?.(context, run) ?? run.map((given) => description.apply(context, given)),
  };
}

function factsOf<Command extends object>(facts: CommandFacts<Command>): Facts<Command> {
  const { growth, subject, cell, sender, streamScope, steps, check } = facts;
  return {
    sender,
    streamScope,
    batch: facts.batch,
    isQuick: steps === 'quick',
    growth: typeof growth === 'function' ? growth : () => growth,
    subject: subject === 'none' ? () => ({}) : subject,
    cell: cell === 'any' ? () => ({ name: undefined }) : cell,
    steps: typeof steps === 'function' ? steps : () => 0,
    check: check === 'none' ? () => undefined : check,
    json: facts.json ?? (() => undefined),
    submissions: facts.submissions ?? (() => []),
    unseats: facts.unseats ?? (() => []),
    audited: facts.audited ?? ((given) => given),
  };
}
