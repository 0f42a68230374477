import * as z from 'zod';

/** Text as it is, and other values as JSON. */
export const plainTextOf = (payload: unknown): string => (typeof payload === 'string' ? payload : JSON.stringify(payload));

/** Spells a field of a payload as `name`, because the column of a spreadsheet may be `Prompt` or `BASE`. */
export const inAnyCase =
  (name: string) =>
  (payload: unknown): unknown => {
    const fields = z.looseObject({}).safeParse(payload).data;
    if (fields === undefined || name in fields) return payload;
    return Object.fromEntries(Object.entries(fields).map(([key, value]) => [key.toLowerCase() === name ? name : key, value]));
  };

const withPrompt = z.preprocess(inAnyCase('prompt'), z.looseObject({ prompt: z.string() }));

/** The prompt of a payload, and its other fields. A payload without a field `prompt` is its own prompt. */
export function splitPayload(payload: unknown): { readonly prompt: string; readonly rest: Readonly<Record<string, unknown>> } {
  const { prompt, ...rest } = withPrompt.safeParse(payload).data ?? { prompt: plainTextOf(payload ?? '') };
  return { prompt, rest };
}
