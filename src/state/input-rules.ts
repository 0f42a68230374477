import { failure, QuorateError } from '../core/errors.ts';
import { capabilitiesFor, hasInstructions, type Instructions, instructionCapabilities } from '../core/instructions.ts';
import { isObject } from '../core/object-of.ts';
import { jsonIn } from '../core/parse-json.ts';
import { fieldsOfSchema } from '../core/schema-fields.ts';
import { nearest } from '../core/text.ts';
import type { TaskOptions } from '../tasks/task-options.ts';
import { maxNameLength, maxValueLength } from './bounds.ts';
import type { Submission } from './work-fields.ts';

// Rules for the input of clients that the `check`s of several commands share. The schemas of HTTP use them too, so that
// an error can name the field of the request.

export const tagRule = `must be 1 to ${maxNameLength} characters, without commas, control characters, or white space at the start or end`;

/** Types, capabilities, swarms and groups: any text without commas, which separate them in queries. */
export const isTag = (text: string): boolean => text.length <= maxNameLength && /^(?!\s)[^,\p{Cc}\p{Cs}]+(?<!\s)$/u.test(text);

export const inOrderRule = 'inOrder needs a key';

export const hasKeyIfInOrder = ({ inOrder, key }: Pick<TaskOptions, 'inOrder' | 'key'>): boolean => inOrder !== true || key !== undefined;

export const protoRule = 'a label cannot be named __proto__, because JavaScript programs would lose it';

/** Describes the first of these texts that is not a tag. */
export function flawOfTags(tags: readonly (string | undefined)[]): string | undefined {
  const bad = tags.find((tag) => tag !== undefined && !isTag(tag));
  return bad === undefined ? undefined : `${JSON.stringify(bad.slice(0, maxNameLength))} ${tagRule}`;
}

/** Describes the first rule that one of these tasks breaks. */
export function flawOfTasks(tasks: readonly Submission[]): string | undefined {
  for (const { type, requires, swarm, options = {} } of tasks) {
    const flaw =
      flawOfTags([type, ...requires, swarm, ...(options.race ?? [])]) ??
      flawOfInstructions(options, requires) ??
      flawOfAgreement(options) ??
      unknownComparedField(options) ??
      (hasKeyIfInOrder(options) ? undefined : inOrderRule);
    if (flaw !== undefined) return flaw;
  }
  return undefined;
}

function flawOfInstructions(given: Instructions, requires: readonly string[]): string | undefined {
  if (requires.length === 0 && !hasInstructions(given)) return undefined;
  if (given.answerSchema !== undefined && !isObject(jsonIn(given.answerSchema))) return 'answerSchema must be an object';
  const needed = capabilitiesFor(given);
  const odd = instructionCapabilities.find((name) => requires.includes(name) !== needed.includes(name));
  if (odd === undefined) return undefined;
  return needed.includes(odd) ? `the task must require ${odd}` : `the task requires ${odd}, but its prompt or answerSchema is missing`;
}

/** Describes why no agents could agree on this task, or why any would. `apply` checks this too. */
export function flawOfAgreement({ race = [], agree, agreeOn }: TaskOptions): string | undefined {
  if (agree === undefined) return agreeOn && 'agreeOn (--agree-on) needs agree (--agree), the number of agents that must give equal fields';
  if (agree > race.length) return `${agree} agents must agree, so race (--race) needs ${agree} capabilities or more; it has ${race.length}`;
  return agreeOn?.length === 0
    ? 'there is nothing to agree on, because free text is not compared; add a field with choices or a number, or name fields in agreeOn (--agree-on)'
    : undefined;
}

function unknownComparedField({ agreeOn, answerSchema }: TaskOptions): string | undefined {
  if (agreeOn === undefined || answerSchema === undefined) return undefined;
  const names = fieldsOfSchema(jsonIn(answerSchema)).map(({ name }) => name);
  const unknown = agreeOn.find((name) => !names.includes(name));
  if (unknown === undefined || names.length === 0) return undefined;
  const near = nearest(unknown, names);
  return `the answer has no field ${unknown} to agree on; ${near === undefined ? `it has ${names.join(', ')}` : `did you mean ${near}?`}`;
}

/** @throws QuorateError if no key can have this value. */
export function checkValueSize(key: string, value: string): void {
  const bytes = 3 * value.length > maxValueLength ? Buffer.byteLength(value) : 0;
  if (bytes <= maxValueLength) return;
  const sizes = `${Math.ceil(bytes / 1024)} KiB; the limit is ${maxValueLength / 1024} KiB`;
  throw new QuorateError(failure('too_large', `the value of ${key.slice(0, 200)} is ${sizes}`));
}
