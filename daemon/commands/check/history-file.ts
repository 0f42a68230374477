import * as z from 'zod';
import { flawOf, type HistoryOperation } from '../../../sim/linearizability/values.ts';
import { jsonIn } from '../../../src/core/parse-json.ts';
import { usageError } from '../../cli/errors.ts';
import { jsonItems } from '../../cli/json-items.ts';
import { fitted } from '../../cli/record-file.ts';
import { jsonSlipIn } from '../../cli/slips.ts';

/** An operation with the line of the file on which it begins. */
export type Lined = HistoryOperation & { readonly line: number };

const help = 'docs/guide/testing.md#check-a-history describes the format';
const maxDepth = 100;

/** False if JSON.parse may have rounded a number in it, so that different values look equal, or if it is too deep. */
function isComparable(json: unknown, depth = 0): boolean {
  if (typeof json === 'number') return Math.abs(json) <= Number.MAX_SAFE_INTEGER;
  if (typeof json !== 'object' || json === null) return true;
  return depth < maxDepth && Object.values(json).every((part) => isComparable(part, depth + 1));
}

const inexact = `a number from 2^53 on can't be compared exactly, so write it as a text`;
const name = z.union([z.string(), z.number()]).refine(isComparable, inexact);
const value = z.unknown().refine(isComparable, `${inexact}; and nest at most ${maxDepth} levels`).optional();

// Strict, because a misspelt `end` or `outcome` would change the verdict.
const operationSchema = z.strictObject({
  client: name.optional(),
  op: z.enum(['read', 'write', 'cas', 'delete']),
  key: name.optional(),
  value,
  expected: value,
  start: z.number(),
  end: z
    .number()
    .nullish()
    .transform((end) => end ?? undefined),
  outcome: z.enum(['ok', 'fail', 'mismatch', 'unknown']).optional(),
  note: z.unknown().optional(),
});

const anyEvent = z.object({ process: z.union([z.string(), z.number()]), type: z.string() });
const eventSchema = z.object({
  process: name,
  type: z.enum(['invoke', 'ok', 'fail', 'info']),
  f: operationSchema.shape.op,
  key: name.optional(),
  value,
});
const casSchema = z.object({ value: z.tuple([z.unknown(), z.unknown()]) });

type Line = readonly [line: number, json: unknown];

/**
 * Reads a history: one operation on each line, or one event in the form of Jepsen.
 *
 * @throws CliError that names the first wrong line.
 */
export function historyIn(text: string, path: string): readonly Lined[] {
  const lines = Array.from(jsonItems(text, path), ({ line, value: written }): Line => {
    const json = jsonIn(written);
    if (json === undefined) throw usageError(`${path}: line ${line} is not JSON`, jsonSlipIn(written) ?? help);
    return [line, json];
  });
  const history = anyEvent.safeParse(lines[0]?.[1]).success ? ofEvents(lines, path) : lines.map((line) => operationIn(line, path));
  if (history.length === 0) throw usageError(`${path} has no operations`, help);
  return history;
}

function operationIn([line, json]: Line, path: string): Lined {
  const place = `${path}: line ${line}`;
  const one = fitted(operationSchema, json, place, help);
  const isAnswered = one.end !== undefined && (one.outcome ?? 'ok') === 'ok';
  const needed = { read: isAnswered ? ['value'] : [], write: ['value'], cas: ['expected', 'value'], delete: [] }[one.op];
  const missing = needed.find((field) => Reflect.get(one, field) === undefined);
  const flaw = missing === undefined ? flawOf(one) : `a ${one.op} needs "${missing}"; write null for an absent key`;
  if (flaw !== undefined) throw usageError(`${place}: ${flaw}`, help);
  return { ...one, line };
}

/** Pairs each invocation with the next event of its process. The numbers of the lines serve as times. */
function ofEvents(lines: readonly Line[], path: string): readonly Lined[] {
  const history: Lined[] = [];
  const open = new Map<string | number, Lined>();
  let time = 0;
  for (const [line, json] of lines) {
    // An array may have several events on a line.
    time = Math.max(time + 1, line);
    if (anyEvent.safeParse(json).data?.process === 'nemesis') continue;
    const place = `${path}: line ${line}`;
    const { process: client, type, f: op, key, value: given } = fitted(eventSchema, json, place, help);
    const begun = open.get(client);
    if (type === 'invoke') {
      if (begun !== undefined) throw usageError(`${place}: process ${client} still waits for the operation of line ${begun.line}`, help);
      const [expected, written] = op === 'cas' ? fitted(casSchema, json, place, help).value : [undefined, given];
      open.set(client, { client, op, key, expected, value: written, start: time, line });
      continue;
    }
    if (begun?.op !== op) throw usageError(`${place}: process ${client} has invoked no ${op}`, help);
    open.delete(client);
    history.push(type === 'info' ? begun : { ...begun, ...(op === 'read' ? { value: given } : {}), end: time, outcome: type });
  }
  return [...history, ...open.values()];
}
