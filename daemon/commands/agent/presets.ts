import * as z from 'zod';
import type { WorkerTask } from '../../../src/client/index.ts';

/** The facts that a tool has printed so far. */
export interface Report {
  /** Its last message. */
  answer?: string | undefined;
  error?: string | undefined;
  /** True once it has said that it is done. */
  isOver?: boolean;
  usd?: number | undefined;
  /** Read and written, cached ones included. */
  tokens?: number | undefined;
}

/** A coding agent's headless mode. Each reads its prompt from stdin, so no text of a task is on a command line. */
interface Preset {
  /** The arguments after the tool's name, around those of the user. */
  readonly args: (own: readonly string[], maxUsd: number | undefined) => readonly string[];
  /** Returns a function that adds one JSON value of stdout to the report, and returns the text in it for people. */
  readonly reader: (report: Report) => (value: unknown) => string | undefined;
}

export const presetNames = ['claude', 'codex', 'gemini', 'opencode'] as const;
export type PresetName = (typeof presetNames)[number];

// The tools add fields and events with each release. A field of another type counts as missing, so that it doesn't cost
// the rest of its event.
const maybe = <T extends z.ZodType>(schema: T) => schema.optional().catch(undefined);
const [text, amount] = [maybe(z.string()), maybe(z.number().min(0))];
const fields = <T extends z.ZodRawShape>(shape: T) => maybe(z.object(shape));
const models = <T extends z.ZodType>(model: T) => maybe(z.record(z.string(), model));

/** Undefined if there is no amount, because an unknown cost is not a cost of 0. */
const sum = (amounts: readonly (number | undefined)[]): number | undefined =>
  amounts.reduce<number | undefined>((total, each) => (each === undefined ? total : (total ?? 0) + each), undefined);
const sumOf = (counts: Readonly<Record<string, number | undefined>> = {}): number | undefined => sum(Object.values(counts));

const claudeUsage = fields({
  input_tokens: amount,
  output_tokens: amount,
  cache_read_input_tokens: amount,
  cache_creation_input_tokens: amount,
});
const claudeEvent = fields({
  type: text,
  message: fields({ id: text, usage: claudeUsage, content: maybe(z.array(z.object({ text, name: text }))) }),
  subtype: text,
  is_error: maybe(z.boolean()),
  errors: maybe(z.array(z.string())),
  result: text,
  total_cost_usd: amount,
  usage: claudeUsage,
  modelUsage: models(fields({ inputTokens: amount, outputTokens: amount, cacheReadInputTokens: amount, cacheCreationInputTokens: amount })),
});

const claude: Preset = {
  args: (own, maxUsd) => [
    '-p',
    '--output-format',
    'stream-json',
    '--verbose',
    ...(maxUsd === undefined ? [] : ['--max-budget-usd', String(maxUsd)]),
    ...own,
  ],
  reader(report) {
    // Each block of a message is an event of its own, and repeats the message's usage. Those of subagents interleave.
    const counted = new Set<string | undefined>();
    return (value) => {
      const { type, message, ...end } = claudeEvent.parse(value) ?? {};
      if (type === 'assistant') {
        if (message?.id === undefined || !counted.has(message.id)) report.tokens = sum([report.tokens, sumOf(message?.usage)]);
        counted.add(message?.id);
        return message?.content?.flatMap((block) => block.text ?? (block.name === undefined ? [] : `> ${block.name}`)).join('\n');
      }
      if (type !== 'result') return undefined;
      const hasFailed = end.is_error === true || end.subtype?.startsWith('error') === true;
      report.error = hasFailed ? end.errors?.join('; ') || end.result || end.subtype || 'it reports an error' : undefined;
      // `usage` leaves out what subagents have used.
      report.tokens = sum(Object.values(end.modelUsage ?? {}).map(sumOf)) ?? sumOf(end.usage) ?? report.tokens;
      [report.answer, report.usd, report.isOver] = [end.result, end.total_cost_usd, true];
      return undefined;
    };
  },
};

const codexEvent = fields({
  type: text,
  item: fields({ type: text, text, command: text }),
  // These two include the cached and the reasoning tokens.
  usage: fields({ input_tokens: amount, output_tokens: amount }),
  message: text,
  error: fields({ message: text }),
});

const codex: Preset = {
  args: (own) => ['exec', '--json', '--skip-git-repo-check', ...own, '-'],
  reader: (report) => (value) => {
    const { type, item, usage, message, error } = codexEvent.parse(value) ?? {};
    if (type === 'error' || type === 'turn.failed') report.error = error?.message ?? message ?? 'it reports an error';
    // An error before it was one that Codex has recovered from.
    if (type === 'turn.completed') [report.tokens, report.error, report.isOver] = [sum([report.tokens, sumOf(usage)]), undefined, true];
    if (type !== 'item.completed') return undefined;
    if (item?.type === 'agent_message') return (report.answer = item.text);
    return item?.command === undefined ? undefined : `> ${item.command}`;
  },
};

const geminiOutput = fields({
  response: text,
  error: fields({ message: text }),
  stats: fields({ models: models(z.object({ tokens: fields({ total: amount }) })) }),
});

const gemini: Preset = {
  args: (own) => ['--output-format', 'json', ...own],
  reader: (report) => (value) => {
    const { response, error, stats } = geminiOutput.parse(value) ?? {};
    if (response === undefined && error === undefined) return undefined;
    report.tokens = sum(Object.values(stats?.models ?? {}).map(({ tokens }) => tokens?.total));
    [report.error, report.isOver] = [error && (error.message ?? 'it reports an error'), true];
    return (report.answer = response);
  },
};

const opencodeEvent = fields({
  type: text,
  part: fields({
    text,
    tool: text,
    reason: text,
    cost: amount,
    tokens: fields({ input: amount, output: amount, reasoning: amount, cache: fields({ read: amount, write: amount }) }),
  }),
  error: fields({ name: text, data: fields({ message: text }) }),
});

const opencode: Preset = {
  args: (own) => ['run', '--format', 'json', ...own],
  reader: (report) => (value) => {
    const { type, part, error } = opencodeEvent.parse(value) ?? {};
    if (type === 'text') return (report.answer = part?.text);
    if (type === 'error') report.error = error?.data?.message ?? error?.name ?? 'it reports an error';
    if (type === 'step_finish') {
      const { cache, ...tokens } = part?.tokens ?? {};
      report.tokens = sum([report.tokens, sumOf(tokens), sumOf(cache)]);
      [report.usd, report.isOver] = [sum([report.usd, part?.cost]), part?.reason === 'stop'];
    }
    return part?.tool === undefined ? undefined : `> ${part.tool}`;
  },
};

export const presets: Readonly<Record<PresetName, Preset>> = { claude, codex, gemini, opencode };

const withPrompt = z.looseObject({ prompt: z.string() });

/** The payload as text, and then the results of the task's predecessors. A task without a payload has only its type. */
export function promptOf({ type, payload, after }: Pick<WorkerTask, 'type' | 'payload' | 'after'>): string {
  const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));
  const { prompt, ...rest } = withPrompt.safeParse(payload).data ?? { prompt: textOf(payload ?? type) };
  const whole = [
    prompt,
    ...(Object.keys(rest).length === 0 ? [] : [textOf(rest)]),
    ...after.flatMap(({ id, result }) => (result === undefined ? [] : `The result of the earlier task ${id}:\n${textOf(result)}`)),
  ].join('\n\n');
  // The tools take a leading / or ! for a command of their own. Gemini CLI passes its stdin to its sandbox as an
  // argument, where a leading - makes it a flag.
  return /^\s*[-/!]/.test(whole) ? `Task: ${whole}` : whole;
}
