import { createContext, Script } from 'node:vm';
import { Ajv, type ErrorObject, type Options } from 'ajv';
import { Ajv2020 } from 'ajv/dist/2020.js';
import formats from 'ajv-formats';
import { BoundedMap } from '../core/bounded-map.ts';
import { messageOf } from '../core/errors.ts';
import { linearPattern } from './linear-pattern.ts';

/**
 * Returns what is wrong with a value, in words from which a model can correct it.
 *
 * @throws RangeError if the check takes too long.
 */
export type SchemaCheck = (value: unknown) => string | undefined;

const maxNamedFlaws = 8;
/** Processor time for one check, during which its thread does nothing else. */
const maxCheckMs = 250;
/** By the schema's text. Compiling takes tens of milliseconds, and all rows of a batch have one schema. */
const checks = new BoundedMap<string, SchemaCheck>(64);

/** @throws Error if the schema is not valid, or refers to another document. */
export function checkFor(schema: Readonly<Record<string, unknown>>): SchemaCheck {
  const text = JSON.stringify(schema);
  const known = checks.get(text);
  if (known !== undefined) return known;
  const check = compiled(schema);
  checks.set(text, check);
  return check;
}

/** Why a task with this schema can't succeed with this result. Both are JSON texts. */
export function flawOfResult(schema: string, result: string): string | undefined {
  try {
    const flaw = (checks.get(schema) ?? checkFor(JSON.parse(schema)))(JSON.parse(result));
    return flaw && `the answer doesn't fit the task's schema: ${flaw}`;
  } catch (error) {
    return `the answer can't be checked against the task's schema: ${messageOf(error)}`;
  }
}

/** Ajv's own keyword `$async` is dropped, because the check would return a promise, which passes for true. */
function compiled({ $schema: draft, $async: _async, ...schema }: Readonly<Record<string, unknown>>): SchemaCheck {
  const ajv = typeof draft === 'string' && draft.includes('draft-0') ? new Ajv(options) : new Ajv2020(options);
  formats.default(ajv);
  const validate = ajv.compile(schema);
  return (answer) => {
    const isValid = withinTime(maxCheckMs, () => validate(answer));
    if (isValid === undefined)
      throw new RangeError(
        `the check of the answer takes over ${maxCheckMs} ms; simplify the schema, such as a pattern with a lookahead or a back reference`,
      );
    return isValid.value ? undefined : (validate.errors ?? []).slice(0, maxNamedFlaws).map(flawText).join('; ');
  };
}

/** A mistyped keyword would check nothing. Extensions, and the annotations of common generators, are no mistakes. */
function refuseUnknownKeyword(warning: unknown): void {
  const [unknown] = /unknown keyword: "(?!x-|(?:example|discriminator|propertyOrdering|\$anchor)").*/.exec(String(warning)) ?? [];
  if (unknown !== undefined) throw new Error(unknown);
}

const options: Options = {
  allErrors: true,
  // Ajv reads `code` only when it writes a validator to a file.
  code: { regExp: Object.assign((source: string) => linearPattern(source), { code: 'linearPattern' }) },
  ownProperties: true,
  multipleOfPrecision: 9,
  strictSchema: 'log',
  logger: { log() {}, warn: refuseUnknownKeyword, error() {} },
};

function flawText({ instancePath, message, params }: ErrorObject): string {
  const detail: unknown = params['allowedValues'] ?? params['allowedValue'] ?? params['additionalProperty'];
  return `${instancePath.slice(1) || 'the answer'} ${message}${detail === undefined ? '' : `: ${JSON.stringify(detail)}`}`;
}

const scope: { work?: () => void } = createContext({});
const call = new Script('work()');

/**
 * Runs synchronous work without side effects. Returns undefined if that takes more than so much processor time. Only
 * `node:vm` can interrupt a regular expression, and its timeout counts wall-clock time. So on a busy or sleeping
 * machine, the work begins again with more time.
 */
function withinTime<Value>(limitMs: number, work: () => Value): { readonly value: Value } | undefined {
  let outcome: { readonly value: Value } | undefined;
  scope.work = () => void (outcome = { value: work() });
  for (let timeout = 2 * limitMs; ; timeout *= 2) {
    const before = process.threadCpuUsage();
    try {
      call.runInContext(scope, { timeout });
      return outcome;
    } catch (error) {
      if (Reflect.get(Object(error), 'code') !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
      const { user, system } = process.threadCpuUsage(before);
      if (user + system >= 1000 * limitMs) return undefined;
    }
  }
}
