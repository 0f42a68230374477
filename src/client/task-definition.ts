import { failure, QuorateError } from '../core/errors.ts';
import { jsonOf, optionalFields } from './arguments.ts';
import { checkOptions } from './known-options.ts';
import type { TaskSubmission } from './types.ts';

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

type Validation<Output> = { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

/** A schema of zod, Valibot, ArkType or any other library that implements Standard Schema (standardschema.dev). */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Validation<Output> | Promise<Validation<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The options of a submission. */
export type TaskTerms = Omit<TaskSubmission, 'type' | 'payload'>;

const defaultTerms: Readonly<Record<string, true>> = Object.fromEntries([...optionalFields].map((name) => [name, true]));

export const taskTerms: Readonly<Record<string, true>> = { id: true, ...defaultTerms };

/**
 * A type of tasks. The submitter gives `Given`, which the handler gets as `Payload`. Its `Returned` is `Result`. Its
 * other fields, such as `requires`, are the defaults of each submission.
 */
export interface TaskDefinition<Given = unknown, Payload = Given, Returned = unknown, Result = Returned> extends Omit<TaskTerms, 'id'> {
  readonly type: string;
  readonly payload?: StandardSchema<Given, Payload> | undefined;
  readonly result?: StandardSchema<Returned, Result> | undefined;
}

/** Describes a type of tasks. `worker.onTask`, `ctx.call` and `client.task` check its payloads and results. */
export function defineTask<Given = unknown, Payload = Given, Returned = unknown, Result = Returned>(
  definition: TaskDefinition<Given, Payload, Returned, Result>,
): TaskDefinition<Given, Payload, Returned, Result> {
  checkOptions<unknown>('defineTask', definition, { type: true, payload: true, result: true, ...defaultTerms });
  const isSchema = (schema: StandardSchema | undefined): boolean =>
    schema === undefined || typeof schema?.['~standard']?.validate === 'function';
  if (typeof definition?.type === 'string' && isSchema(definition.payload) && isSchema(definition.result)) return definition;
  throw new QuorateError(failure('invalid_argument', 'defineTask takes a type, and Standard Schemas as payload and result'));
}

/** A submission whose type may be a definition. */
export type DefinedSubmission = TaskSubmission | (TaskTerms & { readonly type: TaskDefinition; readonly payload?: unknown });

/** Also true for anything else that a program without types may pass. The check of the submission refuses that. */
const isPlain = (task: DefinedSubmission): task is TaskSubmission => typeof task?.type !== 'object' || task.type === null;

/** The plain submission. An option that is absent or undefined has its default. */
export function withDefaults(task: DefinedSubmission): TaskSubmission {
  if (isPlain(task)) return task;
  const { type: definition } = task;
  const defaults = Object.entries(definition).filter(([name]) => optionalFields.has(name) && Reflect.get(task, name) === undefined);
  return { ...task, ...Object.fromEntries(defaults), type: definition.type };
}

const maxIssues = 10;

interface ZodSchema<Output> {
  safeParseAsync(value: unknown): Promise<{ readonly data: Output; readonly error?: { readonly issues: readonly SchemaIssue[] } }>;
}

const isZod = <Output>(schema: StandardSchema<unknown, Output>): schema is typeof schema & ZodSchema<Output> =>
  Reflect.get(schema['~standard'], 'vendor') === 'zod' && 'safeParseAsync' in schema;

/**
 * The standard `validate` of zod first tries a schema synchronously, and drops the promise of an async check. If that
 * check throws, its unhandled rejection ends the process.
 */
async function validation<Output>(schema: StandardSchema<unknown, Output>, value: unknown): Promise<Validation<Output>> {
  if (!isZod(schema)) return await schema['~standard'].validate(value);
  const { data, error } = await schema.safeParseAsync(value);
  return error === undefined ? { value: data } : { issues: error.issues };
}

/**
 * The schema's output for a value as JSON carries it. So the sender finds each flaw that the receiver would.
 * @throws QuorateError that names the paths of the wrong fields.
 */
export async function validated<Output>(
  what: 'payload' | 'result',
  schema: StandardSchema<unknown, Output> | undefined,
  value: unknown,
): Promise<Output> {
  const text = jsonOf(what, value, Infinity);
  if (schema === undefined) return JSON.parse(text);
  const found = await validation(schema, JSON.parse(text));
  if (found.issues === undefined) return found.value;
  // JSON has null for a missing value.
  const absent = text === 'null' ? await validation(schema, undefined) : found;
  if (absent.issues === undefined) return absent.value;
  const pathOf = ({ path = [] }: SchemaIssue): string =>
    [what, ...Array.from(path, (part) => String(typeof part === 'object' ? part.key : part))].join('.');
  const flaws = Array.from(found.issues, (issue) => `${pathOf(issue)}: ${issue.message}`);
  const more = flaws.length > maxIssues ? `; and ${flaws.length - maxIssues} more` : '';
  throw new QuorateError(failure('invalid_argument', flaws.slice(0, maxIssues).join('; ') + more));
}
