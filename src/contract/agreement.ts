import { canonical } from '../core/json-value.ts';

// The words and the table with which the CLI and the dashboard show a race with `agree`.

interface Author {
  readonly capability: string;
  readonly agent?: string | undefined;
}

interface Outcome {
  readonly agreed?: readonly Author[] | undefined;
  readonly pickedBy?: string | undefined;
  readonly disputed?: boolean | undefined;
}

export const authorText = ({ capability, agent = capability }: Author): string =>
  agent === capability ? capability : `${capability} (${agent})`;

/** Returns for example `qwen (w1), llama (w2)`, or `qwen (w1), picked by kim`. */
export function agreedText({ agreed, pickedBy, disputed }: Outcome): string | undefined {
  if (agreed === undefined) return disputed === true ? 'no agreement' : undefined;
  return [...agreed.map(authorText), ...(pickedBy === undefined ? [] : [`picked by ${pickedBy}`])].join(', ');
}

interface Answer {
  readonly result?: unknown;
  readonly error?: string | undefined;
}

interface ComparedLine {
  readonly name: string;
  /** One text for each answer. */
  readonly cells: readonly string[];
  /** True if the field is compared, and the results don't all have the same value. */
  readonly differs: boolean;
}

/** The answers side by side, with a line for each field. */
export function sideBySide(answers: readonly Answer[], agreeOn: readonly string[] | undefined): readonly ComparedLine[] {
  const results = answers.map(({ result, error }) => (error === undefined ? fieldsOf(result) : undefined));
  const given = results.filter((fields) => fields !== undefined);
  const lines = [...new Set([...given.flatMap((fields) => [...fields.keys()]), ...(agreeOn ?? [])])].map((name) => {
    const values = given.map((fields) => fields.get(name));
    // Otherwise 1 and "1" would look equal.
    const isText = values.every((value) => value === undefined || typeof value === 'string');
    const textOf = (value: unknown): string => (isText && typeof value === 'string' ? value : (JSON.stringify(value) ?? '(missing)'));
    const differs = agreeOn?.includes(name) !== false && (values.includes(undefined) || new Set(values.map(canonical)).size > 1);
    return { name, cells: results.map((fields) => (fields === undefined ? '' : textOf(fields.get(name)))), differs };
  });
  const errors = { name: '(failed)', cells: answers.map(({ error = '' }) => error), differs: false };
  return given.length === answers.length ? lines : [...lines, errors];
}

const fieldsOf = (result: unknown): ReadonlyMap<string, unknown> =>
  new Map(typeof result === 'object' && result !== null && !Array.isArray(result) ? Object.entries(result) : [['answer', result]]);
