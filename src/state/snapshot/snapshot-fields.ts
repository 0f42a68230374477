import { type Failure, failureCodes } from '../../core/errors.ts';
import { type AgentId, agentId, taskId } from '../../core/ids.ts';
import { checkJsonDepth } from '../../core/json-text.ts';
import { isObject, objectOf } from '../../core/object-of.ts';
import { type Field, Flaw } from '../field.ts';
import { type CommandResult, movesAfterSave, type ResultValue } from '../results.ts';
import { isTaskState } from '../../tasks/task-table.ts';
import type { Amounts, TaskState } from '../../tasks/task.ts';

/** Plain data that every encoding preserves: no `undefined`, no maps, no bytes. */
export type SnapshotValue = null | boolean | number | string | readonly SnapshotValue[];

/**
 * One record of a snapshot: its kind, then its fields by position. At most about 3 MiB of UTF-8 (a key with its
 * value, see `maxChunkBytes`); most are far below 1 KiB.
 */
export type SnapshotRecord = readonly SnapshotValue[];

/** Reads a record's fields in order, and checks their types. `contradictions.ts` checks more. */
export class RecordFields {
  readonly #record: SnapshotRecord;
  #next = 0;

  constructor(record: SnapshotRecord) {
    this.#record = record;
  }

  get isAtEnd(): boolean {
    return this.#next >= this.#record.length;
  }

  value(): SnapshotValue {
    const value = this.#record[this.#next];
    if (value === undefined) throw this.#wrong('a field is missing');
    this.#next += 1;
    return value;
  }

  text(): string {
    const value = this.value();
    if (typeof value !== 'string') throw this.#wrong('text was expected');
    return value;
  }

  number(): number {
    const value = this.value();
    if (typeof value !== 'number') throw this.#wrong('a number was expected');
    return value;
  }

  boolean(): boolean {
    const value = this.value();
    if (typeof value !== 'boolean') throw this.#wrong('true or false was expected');
    return value;
  }

  list(): readonly SnapshotValue[] {
    const value = this.value();
    if (!isList(value)) throw this.#wrong('a list was expected');
    return value;
  }

  texts(): readonly string[] {
    const nested = new RecordFields(this.list());
    const texts: string[] = [];
    while (!nested.isAtEnd) texts.push(nested.text());
    return texts;
  }

  /** Reads each element of a list with `read`. The elements are lists themselves. */
  each<T>(read: (fields: RecordFields) => T): T[] {
    const nested = new RecordFields(this.list());
    const items: T[] = [];
    while (!nested.isAtEnd) items.push(read(new RecordFields(nested.list())));
    return items;
  }

  /**
   * Reads an optional field: null means `undefined`. Fields that an older release did not write are missing at the end.
   */
  maybe<T>(read: (fields: RecordFields) => T): T | undefined {
    if (!this.isAtEnd && this.#record[this.#next] !== null) return read(this);
    this.#next += 1;
    return undefined;
  }

  /** One of the given words. */
  word<T extends string>(words: readonly T[]): T {
    const text = this.text();
    const word = words.find((each) => each === text);
    if (word === undefined) throw this.#wrong(`${JSON.stringify(text)} is not one of ${words.join(', ')}`);
    return word;
  }

  /** A list of the given words. */
  words<T extends string>(words: readonly T[]): readonly T[] {
    const nested = new RecordFields(this.list());
    const found: T[] = [];
    while (!nested.isAtEnd) found.push(nested.word(words));
    return found;
  }

  /** A value in the form that the log has it in. */
  field<T>(field: Field<T>): T {
    const value = field.read([this.value()], 0);
    if (value instanceof Flaw) throw this.#wrong(value.detail);
    return value;
  }

  /** Reads an optional field that is a list of fields itself. */
  within<T>(read: (fields: RecordFields) => T): T | undefined {
    return this.maybe(() => read(new RecordFields(this.list())));
  }

  taskState(): TaskState {
    const text = this.text();
    if (!isTaskState(text)) throw this.#wrong(`${JSON.stringify(text)} is not a task state`);
    return text;
  }

  #wrong(what: string): RangeError {
    return new RangeError(`snapshot record ${JSON.stringify(this.#record[0] ?? null)}, field ${this.#next}: ${what}`);
  }
}

/** Leaves out the nulls at the end of the fields that an older release did not write. */
export function trimmed(later: readonly SnapshotValue[]): readonly SnapshotValue[] {
  return later.slice(0, later.findLastIndex((value) => value !== null) + 1);
}

// Readers of one field, for `maybe`.

export const asText = (fields: RecordFields): string => fields.text();
export const asNumber = (fields: RecordFields): number => fields.number();
export const asAgent = (fields: RecordFields): AgentId => agentId(fields.text());
export const asAmounts = (fields: RecordFields): Amounts => new Map(fields.each((pair): [string, number] => [pair.text(), pair.number()]));
export const asLabels = (fields: RecordFields): Readonly<Record<string, string>> =>
  objectOf(fields.each((label): [string, string] => [label.text(), label.text()]));

const isList = (value: SnapshotValue): value is readonly SnapshotValue[] => Array.isArray(value);

export function writeResult(result: CommandResult): SnapshotValue {
  if (result.ok) return [true, result.index, ...writeValue(result.value)];
  const { code, detail, data } = result.failure;
  return [false, result.index, code, detail, data === undefined ? null : JSON.stringify(data)];
}

function writeValue(value: ResultValue): readonly SnapshotValue[] {
  switch (value.kind) {
    case 'session':
      return [value.kind, value.session];
    case 'key':
      return [value.kind, value.version];
    case 'agent':
      return [value.kind, value.generation];
    case 'ticket':
      return [value.kind, value.number, value.fence ?? null];
    case 'saved':
      return [value.kind, value.next];
    case 'task':
      return [value.kind, value.task, value.state, value.created];
    case 'sent':
      return [value.kind, value.full];
    case 'decision':
      return [value.kind, value.index];
    case 'batch':
      return [value.kind, value.spans.map(({ count, result }) => [count, writeResult(result)])];
    case 'none':
      return [value.kind];
  }
}

export function readStoredResult(fields: RecordFields): CommandResult {
  const ok = fields.boolean();
  const index = fields.number();
  return ok ? { ok, index, value: readValue(fields) } : { ok, index, failure: readFailure(fields) };
}

function readValue(fields: RecordFields): ResultValue {
  const kind = fields.word(['session', 'key', 'agent', 'ticket', 'saved', 'task', 'sent', 'decision', 'batch', 'none']);
  switch (kind) {
    case 'session':
      return { kind, session: fields.number() };
    case 'key':
      return { kind, version: fields.number() };
    case 'agent':
      return { kind, generation: fields.number() };
    case 'ticket':
      return { kind, number: fields.number(), fence: fields.maybe(asNumber) };
    case 'saved':
      return { kind, next: fields.word(movesAfterSave) };
    case 'task':
      return { kind, task: taskId(fields.text()), state: fields.taskState(), created: fields.boolean() };
    case 'sent':
      return { kind, full: fields.texts().map(agentId) };
    case 'decision':
      return { kind, index: fields.number() };
    case 'batch':
      return { kind, spans: fields.each((span) => ({ count: span.number(), result: readStoredResult(new RecordFields(span.list())) })) };
    case 'none':
      return { kind };
  }
}

function readFailure(fields: RecordFields): Failure {
  const code = fields.word(failureCodes);
  const detail = fields.text();
  const text = fields.maybe((each) => each.text()) ?? 'null';
  checkJsonDepth(text);
  const data: unknown = JSON.parse(text);
  return isObject(data) ? { code, detail, data } : { code, detail };
}
