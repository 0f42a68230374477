import * as z from 'zod';
import { namePattern, nameRule, taskIdPattern } from '../core/ids.ts';
import { compact } from '../core/object-of.ts';
import { isStepName, stepNameRule } from '../core/steps.ts';
import { isReachableKey, maxKeyLength, maxLabelLength, maxTags } from '../state/bounds.ts';
import { isTag, protoRule, tagRule } from '../state/input-rules.ts';
import { maxBroadcastLength } from '../wire/limits.ts';

/** Longest wait of a blocking read. */
const maxWaitMs = 60_000;

const name = z.string().regex(namePattern, nameRule);
const taskName = z.string().regex(taskIdPattern, `${nameRule} { }`);
/** A type, capability, swarm or group. */
const tag = z.string().refine(isTag, { error: tagRule, abort: true }).describe(tagRule);
/** A swarm or group, whose name is a segment of paths. */
const pathTag = tag.refine(isReachableKey, 'no URL can name this swarm or group');
const tags = z.array(tag).max(maxTags);
const index = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER);

/** `30s`, `500ms`, `1m` or a number of milliseconds. */
const durationText = z.string().regex(/^\d{1,9}(ms|s|m)?$/, 'must be a duration like 30s, 500ms or 1m');
const msOf = (text: string): number =>
  Number.parseInt(text, 10) * (text.endsWith('ms') ? 1 : text.endsWith('s') ? 1000 : text.endsWith('m') ? 60_000 : 1);
/** Longer waits are reduced to a minute. */
const duration = durationText.transform((text) => Math.min(msOf(text), maxWaitMs));

const count = (max: number) =>
  z
    .string()
    .regex(/^\d{1,16}$/, 'must be a whole number')
    .transform(Number)
    .pipe(z.number().int().min(0).max(max));

/** The items of a list as people type it, such as `a, b`. */
export const commaSeparated = (text: string): string[] =>
  text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');

const list = z.string().max(16_384).transform(commaSeparated).pipe(tags);

const consistency = z.enum(['linearizable', 'leader', 'local']).default('linearizable');
const limit = count(1000).pipe(z.number().min(1)).default(100).describe('1 to 1000; default 100');
const cursor = z.string().max(2048).optional();
const search = z.string().max(maxKeyLength).optional().describe('a part of their names, in any case');
/** For a node's own view, which clients also need when there is no quorum. */
const viewed = z.enum(['linearizable', 'leader', 'local']).default('local');

/** An object with at most so many names. */
export const recordOf = <Value extends z.ZodType>(most: number, what: string, names: z.ZodString, value: Value) =>
  z.preprocess((given, context) => {
    if (typeof given !== 'object' || given === null) return given;
    // `z.record` silently drops this name.
    if (Object.hasOwn(given, '__proto__')) context.addIssue(protoRule);
    // Count them first, because `z.record` checks and describes each of a hundred thousand labels.
    if (Object.keys(given).length > most) context.addIssue(`at most ${most} ${what}`);
    return given;
  }, z.record(names, value).overwrite(compact));

const labels = recordOf(maxTags, 'labels', z.string().min(1).max(maxLabelLength), z.string().max(maxKeyLength));

const message = z
  .unknown()
  .refine((given) => given !== undefined, 'is missing')
  .transform((given) => JSON.stringify(given))
  .pipe(z.string().max(maxBroadcastLength, `must have at most ${maxBroadcastLength} characters of JSON`));
/** The id of an Ed25519 key in libp2p's text form. */
const peerId = z.string().regex(/^12D3KooW[1-9A-HJ-NP-Za-km-z]{44}$/, 'must be the peer id of an Ed25519 key');
const whole = (min: number, max: number) => z.number().int().min(min).max(max);

/** The parts from which the requests of all nouns are made. */
export const requestParts = {
  stepName: z.string().refine(isStepName, `must be ${stepNameRule}`),
  name,
  taskName,
  tag,
  pathTag,
  tags,
  labels,
  peerId,
  message,
  index,
  whole,
  count,
  list,
  duration,
  durationText,
  msOf,
  maxWaitMs,
  consistency,
  viewed,
  limit,
  cursor,
  search,
};
