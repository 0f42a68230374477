import * as z from 'zod';
import { amount, fields, maybe, models, type Preset, type Report, sum, sumOf, text } from './preset.ts';
import { type Fault, type Trouble, troubleOf } from './trouble.ts';

const usage = fields({
  input_tokens: amount,
  output_tokens: amount,
  cache_read_input_tokens: amount,
  cache_creation_input_tokens: amount,
  total_tokens: amount,
});
const message = fields({ id: text, usage, content: maybe(z.array(z.object({ text, name: text }))) });
const modelUsage = models(
  z.object({ inputTokens: amount, outputTokens: amount, cacheReadInputTokens: amount, cacheCreationInputTokens: amount, costUSD: amount }),
);
const eventSchema = fields({
  type: text,
  subtype: text,
  session_id: text,
  claude_code_version: text,
  tool_use_id: text,
  parent_tool_use_id: text,
  message,
  event: fields({ type: text, message, usage, delta: fields({ stop_reason: text }) }),
  error: text,
  error_status: amount,
  api_error_status: amount,
  rate_limit_info: fields({ status: text, resetsAt: amount }),
  is_error: maybe(z.boolean()),
  errors: maybe(z.array(z.string())),
  result: text,
  num_turns: amount,
  permission_denials: maybe(z.array(z.object({ tool_name: text, tool_input: z.unknown().optional() }))),
  total_cost_usd: amount,
  usage,
  modelUsage,
  model_usage_since_last_result: modelUsage,
});
type ClaudeEvent = NonNullable<z.infer<typeof eventSchema>>;
type ModelUsage = NonNullable<z.infer<typeof modelUsage>>[string];

/** The marks that Claude Code puts on a message which stands for an error of its provider. */
const faults: Readonly<Record<string, Fault>> = {
  rate_limit: 'passing',
  overloaded: 'passing',
  server_error: 'passing',
  billing_error: 'setup',
  authentication_failed: 'setup',
  model_not_found: 'setup',
};

/** The first release that knows `client_composed`. */
const leastVersion = '2.1.248';

const tokensOf = (all: readonly ModelUsage[]): number | undefined => sum(all.map(({ costUSD: _usd, ...counts }) => sumOf(counts)));

class ClaudeReader {
  readonly #report: Report;
  /** Each block of a message is an event of its own, and repeats the message's usage. Those of subagents interleave. */
  readonly #tokensOfMessage = new Map<string | undefined, number>();
  /** The newest message of the main agent and of each subagent, by the call that started it. */
  readonly #newest = new Map<string | undefined, z.infer<typeof message>>();
  /** A run has several results if work in the background ends after the first. */
  readonly #billed: ModelUsage[] = [];
  #mark: string | undefined;
  #resetsAtMs: number | undefined;

  constructor(report: Report) {
    this.#report = report;
  }

  read(event: ClaudeEvent): string | undefined {
    const { type, rate_limit_info: limit } = event;
    if (type === 'system') this.#onSystem(event);
    if (type === 'stream_event') this.#onStream(event);
    if (type === 'rate_limit_event') this.#resetsAtMs = limit?.status === 'rejected' ? limit.resetsAt && 1000 * limit.resetsAt : undefined;
    if (type === 'result') this.#onResult(event);
    if (type !== 'assistant') return undefined;
    this.#mark = event.error;
    if (event.error !== undefined) return undefined;
    this.#onMessage(event.parent_tool_use_id, event.message);
    return event.message?.content?.flatMap((block) => block.text ?? (block.name === undefined ? [] : `> ${block.name}`)).join('\n');
  }

  #onSystem({ subtype, claude_code_version: version, error, error_status: status, tool_use_id: call, usage: used }: ClaudeEvent): void {
    const report = this.#report;
    if (subtype === 'init') report.phase = { is: 'working' };
    if (version !== undefined && version.localeCompare(leastVersion, 'en', { numeric: true }) < 0)
      report.notes.add(`version ${version} reads any file that a prompt names as @path; update it to ${leastVersion} or later`);
    // Its retries end by themselves after minutes. They are worth that time once the model has begun.
    if (subtype === 'api_retry' && this.#newest.size === 0) {
      const why = status === undefined ? "its provider doesn't answer" : `its provider answers ${status} (${error})`;
      report.phase = { is: 'retrying', trouble: { message: why, fault: faults[error ?? ''] ?? 'passing' } };
    }
    // A subagent that answers in one step prints no message.
    if (subtype === 'task_notification' && !this.#newest.has(call)) this.#count(call, used?.total_tokens);
  }

  /** Only the end of a message's stream has the count of its output. */
  #onStream({ event, parent_tool_use_id: agent }: ClaudeEvent): void {
    if (event?.type === 'message_start') this.#onMessage(agent, event.message);
    const { id, usage: atStart } = this.#newest.get(agent) ?? {};
    // The result follows the last message, and counts it. Until then no budget may stop the run, or its answer is lost.
    const isLast = agent === undefined && event?.delta?.stop_reason === 'end_turn';
    if (event?.type === 'message_delta' && !isLast) this.#count(id, sumOf({ ...atStart, output_tokens: event.usage?.output_tokens }));
  }

  #onMessage(agent: string | undefined, newest: z.infer<typeof message>): void {
    this.#report.phase = { is: 'working' };
    this.#newest.set(agent, newest);
    this.#count(newest?.id, sumOf(newest?.usage));
  }

  #count(id: string | undefined, tokens = 0): void {
    const more = tokens - (this.#tokensOfMessage.get(id) ?? 0);
    if (more <= 0) return;
    this.#tokensOfMessage.set(id, tokens);
    this.#report.tokens = sum([this.#report.tokens, more]);
  }

  #onResult(end: ClaudeEvent): void {
    const report = this.#report;
    const hasFailed = end.is_error === true || end.subtype?.startsWith('error') === true;
    report.phase = hasFailed ? { is: 'failed', trouble: this.#troubleOf(end) } : { is: 'answered' };
    report.answer = end.result;
    for (const { tool_name: tool, tool_input: input } of end.permission_denials ?? [])
      report.notes.add(
        `permission denied: ${tool} ${JSON.stringify(input ?? {}).replace(/(?<=^.{200}).+/su, '…')}; see its --allowedTools`,
      );
    if (end.model_usage_since_last_result === undefined) {
      // `usage` leaves out what subagents have used.
      report.tokens = tokensOf(Object.values(end.modelUsage ?? {})) ?? sumOf(end.usage) ?? report.tokens;
      [report.usd, report.session] = [end.total_cost_usd, end.session_id];
    } else {
      this.#billed.push(...Object.values(end.model_usage_since_last_result));
      [report.tokens, report.usd] = [tokensOf(this.#billed) ?? 0, sum(this.#billed.map(({ costUSD }) => costUSD)) ?? 0];
    }
  }

  #troubleOf({ errors, result, subtype, num_turns: turns, api_error_status: status }: ClaudeEvent): Trouble {
    const said = troubleOf(errors?.join('; ') || result || subtype, status);
    // Before `init` it has not looked at the prompt.
    if (this.#report.phase === undefined && turns === 0) return { ...said, fault: 'setup' };
    // Without a mark or a status, the text may be the model's.
    const fault = faults[this.#mark ?? ''] ?? ((this.#mark ?? status) === undefined ? 'task' : said.fault);
    const resetsAtMs = this.#mark === 'rate_limit' ? this.#resetsAtMs : undefined;
    return { ...said, fault, retryAfterMs: resetsAtMs === undefined ? said.retryAfterMs : resetsAtMs - Date.now() };
  }
}

export const claude: Preset = {
  args: (own, maxUsd) => [
    '-p',
    '--output-format',
    'stream-json',
    '--verbose',
    '--input-format',
    'stream-json',
    '--include-partial-messages',
    ...(maxUsd === undefined ? [] : ['--max-budget-usd', String(maxUsd)]),
    ...own,
  ],
  // Without `client_composed`, each `@path` in the prompt attaches that file, whatever the permissions say.
  stdin: (content) => `${JSON.stringify({ type: 'user', client_composed: true, message: { role: 'user', content } })}\n`,
  resuming: /^(-c|-r|--continue|--resume)(=|$)/,
  refusal: /^error: |^--[\w-]+ |^No conversation found/im,
  reader(report) {
    const reader = new ClaudeReader(report);
    return (value) => reader.read(eventSchema.parse(value) ?? {});
  },
};
