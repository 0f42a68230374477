import * as z from 'zod';
import { JsonValues } from './lines.ts';
import { amount, fields, maybe, models, type Preset, sum, text } from './preset.ts';
import { type Trouble, troubleOf } from './trouble.ts';

const errorSchema = fields({ message: text, code: amount });
const outputSchema = fields({
  response: text,
  error: errorSchema,
  warnings: maybe(z.array(z.string())),
  stats: fields({ models: models(z.object({ tokens: fields({ total: amount }) })) }),
});

/** Its exit codes for a missing sign-in, a broken sandbox, wrong settings and an untrusted folder. */
const setupCodes: ReadonlySet<number> = new Set([41, 44, 52, 55]);
/** Warnings with which it ends a run early, and exits with 0. */
const stopping = /^(Loop detected|Maximum session turns|Agent execution stopped)/;

/** The code is an HTTP status or an exit code. */
function geminiTrouble({ message, code = 1 }: NonNullable<z.infer<typeof errorSchema>>): Trouble {
  const trouble = troubleOf(message, code >= 400 ? code : undefined);
  if (code === 1 || code >= 400) return trouble;
  return { ...trouble, fault: setupCodes.has(code) ? 'setup' : 'task' };
}

export const gemini: Preset = {
  args: (own) => ['--output-format', 'json', ...own],
  refusal:
    /^Usage: gemini|^Gemini CLI is not running in a trusted|^Error (in \S.*settings\.json|resuming session|authenticating)|^Please set an Auth/m,
  reader: (report) => (value) => {
    const { response, error, warnings = [], stats } = outputSchema.parse(value) ?? {};
    if (response === undefined && error === undefined) return undefined;
    report.tokens = sum(Object.values(stats?.models ?? {}).map(({ tokens }) => tokens?.total));
    // After a hook has blocked a step, the model may still answer.
    const stop = warnings.find((each) => stopping.test(each) || response === '');
    for (const each of warnings) if (each !== stop) report.notes.add(each);
    if (error !== undefined) report.phase = { is: 'failed', trouble: geminiTrouble(error) };
    else report.phase = stop === undefined ? { is: 'answered' } : { is: 'failed', trouble: { message: stop, fault: 'task' } };
    return (report.answer = response);
  },
  troubleIn(stderr) {
    const { error } = outputSchema.parse(new JsonValues().take(`${stderr}\n`).at(-1)) ?? {};
    return error && geminiTrouble(error);
  },
};
