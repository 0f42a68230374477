import { InvalidArgumentError } from 'commander';
import * as z from 'zod';
import { taskOptionNames } from '../../../src/contract/answers/tasks.ts';
import { isObject } from '../../../src/core/object-of.ts';
import { duration, keyword, list, pairs, unitRemarks } from '../../cli/arguments.ts';
import type { ListKind } from '../../cli/document.ts';
import { usageError } from '../../cli/errors.ts';
import type { Item } from '../../cli/json-items.ts';
import { truthIn, wholeIn } from '../../../src/core/quantities.ts';
import { startTime } from '../../cli/start-time.ts';
import { backoff } from './task-flags.ts';

// A task in a file has the fields of HTTP, or the names and values of the flags of `task submit`.

export const taskList: ListKind = { field: 'tasks', mark: 'type', example: '{"type":"review","payload":{"file":"a.py"}}' };

/** Turns a value into that of HTTP. It leaves one that it doesn't understand to the node, which names the rule. */
type Reading = (value: unknown) => unknown;

const text: Reading = (value) => (typeof value === 'number' || typeof value === 'boolean' ? String(value) : value);

const like =
  (flag: (text: string) => unknown): Reading =>
  (value) => {
    const written = text(value);
    return typeof written === 'string' ? (flag(written) ?? value) : value;
  };

const names: Reading = (value) => (Array.isArray(value) ? value.map(text) : like(list)(value));

const labels: Reading = (value) =>
  isObject(value) ? Object.fromEntries(Object.entries(value).map(([name, label]) => [name, text(label)])) : like(pairs)(value);

const durations = ['lease', 'deadline', 'delay', 'attemptTimeout'];

const readings: ReadonlyMap<string, Reading> = new Map([
  ...['title', 'key', 'correlation'].map((field) => [field, text] as const),
  // No such name can have white space at its ends.
  ...['id', 'type', 'queue', 'swarm', 'to'].map((field) => [field, like((name) => name.trim())] as const),
  ...durations.map((name) => [`${name}Ms`, like(duration)] as const),
  ['requires', names],
  ['race', names],
  ['agree', like(wholeIn)],
  ['agreeOn', names],
  ['after', names],
  ['labels', labels],
  ['priority', like(wholeIn)],
  ['maxAttempts', like(wholeIn)],
  ['backoff', like(backoff)],
  ['approval', like(keyword)],
  ['afterFailure', like(keyword)],
  ['inOrder', like(truthIn)],
  ['startAt', like(startTime)],
]);

const folded = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, '');

/** The fields of HTTP by their names and those of their flags, in any spelling. */
const fieldsByName: ReadonlyMap<string, string> = new Map([
  ...[...readings.keys(), 'payload', ...taskOptionNames].map((field) => [folded(field), field] as const),
  ...durations.map((name) => [folded(name), `${name}Ms`] as const),
  ['at', 'startAt'],
]);

const taskSchema = z.looseObject({
  id: z.string('id must be a text'),
  type: z.string('type must be a text'),
  after: z.array(z.string('after must be a list of ids'), 'after must be a list of ids').optional(),
});
export type FileTask = z.infer<typeof taskSchema>;

export const idOfPlace = (prefix: string, place: number): string => `${prefix}-${place}`;

/**
 * The task of an item, as HTTP takes it. Without an id, it gets one of `prefix` and its place.
 *
 * @throws CliError if it is no task.
 */
export function taskOf({ line, place, value }: Item, prefix: string, note: (text: string) => void = () => {}): FileTask {
  const invalid = (why: string, next?: string) => usageError(`line ${line}: task ${place} is not valid: ${why}`, next);
  if (!isObject(value)) throw invalid('it is no object', `write for example ${taskList.example}`);
  const fields = new Map<string, unknown>();
  for (const [name, given] of Object.entries(value)) {
    const field = fieldsByName.get(folded(name)) ?? name;
    // Exports write an empty cell in these ways.
    if ((given === null || given === '') && field !== 'payload') continue;
    if (fields.has(field)) throw invalid(`it has ${field} twice, once as ${name}`, 'keep one');
    try {
      fields.set(field, readings.get(field)?.(given) ?? given);
    } catch (error) {
      throw error instanceof InvalidArgumentError ? invalid(`${name} is ${JSON.stringify(given)}`, error.message) : error;
    }
    const lacksUnit = field === 'backoff' || (field.endsWith('Ms') && !/ms$/i.test(name));
    if (lacksUnit && (typeof given === 'string' || typeof given === 'number'))
      for (const remark of unitRemarks(String(given))) note(`line ${line}: ${name} ${remark}`);
  }
  const { data, error } = taskSchema.safeParse({ id: idOfPlace(prefix, place), ...Object.fromEntries(fields) });
  if (data === undefined) throw invalid(error.issues[0]?.message ?? '', `write for example ${taskList.example}`);
  return data;
}

/** A task, with the number of its line and its place in the file. */
export interface Line {
  readonly at: number;
  readonly place: number;
  readonly task: FileTask;
}

export const lineOf = (item: Item, prefix: string): Line => ({ at: item.line, place: item.place, task: taskOf(item, prefix) });

/** Limits of one request. The API accepts 1 MiB. */
const maxPart = 500;
const maxPartBytes = 900_000;

/** Cuts tasks into the parts that fit into one request. */
export function* partsOf<T extends Line>(lines: Iterable<T>): Generator<T[]> {
  let part: T[] = [];
  let bytes = 0;
  for (const line of lines) {
    const size = Buffer.byteLength(JSON.stringify(line.task));
    if (part.length === maxPart || (part.length > 0 && bytes + size > maxPartBytes)) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(line);
    bytes += size;
  }
  if (part.length > 0) yield part;
}

/** Names the line in a node's message, which names a field by the task's place in the part. */
export const withLines = (message: string, part: readonly Line[]): string =>
  message.replace(/^body (\d+)(?:\.|: )?/, (whole, index) => {
    const line = part[Number(index)];
    return line === undefined ? whole : `line ${line.at}: task ${line.place} (${line.task.id}): `;
  });
