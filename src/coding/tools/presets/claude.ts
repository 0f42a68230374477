import { homedir } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import type { Environment } from '../../../core/environment.ts';
import { jsonIn } from '../../../core/parse-json.ts';
import { type Trouble, type TroubleFault, troubleOf, unknownResetMs } from '../../../executor/drivers/trouble.ts';
import { kindsOf } from '../denial.ts';
import { amount, fields, maybe, maybeText, models, type Preset, sum, sumOfCounts, type ToolReport } from '../preset.ts';

const usage = fields({
  input_tokens: amount,
  output_tokens: amount,
  cache_read_input_tokens: amount,
  cache_creation_input_tokens: amount,
  total_tokens: amount,
});
const message = fields({ id: maybeText, usage, content: maybe(z.array(z.object({ id: maybeText, text: maybeText, name: maybeText }))) });
const modelUsage = models(
  z.object({ inputTokens: amount, outputTokens: amount, cacheReadInputTokens: amount, cacheCreationInputTokens: amount, costUSD: amount }),
);
const eventSchema = fields({
  type: maybeText,
  subtype: maybeText,
  session_id: maybeText,
  claude_code_version: maybeText,
  tool_use_id: maybeText,
  parent_tool_use_id: maybeText,
  message,
  event: fields({ type: maybeText, message, usage, delta: fields({ stop_reason: maybeText }) }),
  error: maybeText,
  error_status: amount,
  api_error_status: amount,
  rate_limit_info: fields({ status: maybeText, resetsAt: amount, isUsingOverage: maybe(z.boolean()) }),
  is_error: maybe(z.boolean()),
  errors: maybe(z.array(z.string())),
  result: maybeText,
  num_turns: amount,
  permission_denials: maybe(z.array(z.object({ tool_name: maybeText, tool_use_id: maybeText, tool_input: z.unknown().optional() }))),
  total_cost_usd: amount,
  usage,
  modelUsage,
  model_usage_since_last_result: modelUsage,
});
type ClaudeEvent = NonNullable<z.infer<typeof eventSchema>>;
type Counts = z.infer<typeof usage>;
type ModelUsage = NonNullable<z.infer<typeof modelUsage>>[string];

/**
 * The marks that Claude Code puts on a message which stands for an error of its provider: `SDKAssistantMessageError`
 * of its Agent SDK. The others are judged by their text: `invalid_request`, `max_output_tokens` and `unknown`.
 */
const faults: Readonly<Record<string, TroubleFault>> = {
  rate_limit: 'passing',
  overloaded: 'passing',
  server_error: 'passing',
  // Loading the credentials of a cloud may need the network, and each run loads them again.
  cloud_credential_error: 'passing',
  account_on_hold: 'setup',
  verification_required: 'setup',
  oauth_org_not_allowed: 'setup',
  billing_error: 'setup',
  authentication_failed: 'setup',
  model_not_found: 'setup',
};

/** The first release that knows `client_composed`. */
const leastVersion = '2.1.248';

const kindOf = kindsOf(/^(Edit|MultiEdit|NotebookEdit|Write)$/, /^(Read|Grep|Glob|ToolSearch|TodoWrite|WebFetch|WebSearch)$/);

const tokensOf = (all: readonly ModelUsage[]): number | undefined => sum(all.map(({ costUSD: _usd, ...counts }) => sumOfCounts(counts)));

/** The number of input tokens that cost as much. Anthropic's models differ in price, but hardly in these ratios. */
function weightOf(counts: Counts = {}): number {
  const { input_tokens: input = 0, output_tokens: output = 0, total_tokens: unspecified = 0 } = counts;
  const { cache_read_input_tokens: cacheRead = 0, cache_creation_input_tokens: cacheWritten = 0 } = counts;
  return input + unspecified + 5 * output + 0.1 * cacheRead + 1.25 * cacheWritten;
}

/** The usd of one input token, at the model that has cost most. */
function priceOf(all: readonly ModelUsage[]): number | undefined {
  const [main = {}] = all.toSorted((a, b) => (b.costUSD ?? 0) - (a.costUSD ?? 0));
  const weight = weightOf({
    input_tokens: main.inputTokens,
    output_tokens: main.outputTokens,
    cache_read_input_tokens: main.cacheReadInputTokens,
    cache_creation_input_tokens: main.cacheCreationInputTokens,
  });
  return weight === 0 || main.costUSD === undefined ? undefined : main.costUSD / weight;
}

class ClaudeReader {
  readonly #report: ToolReport;
  /** Each block of a message is an event of its own, and repeats the message's usage. Those of subagents interleave. */
  readonly #countsOfMessage = new Map<string | undefined, Counts>();
  /** The newest message of the main agent and of each subagent, by the call that started it. */
  readonly #newest = new Map<string | undefined, z.infer<typeof message>>();
  /** A run has several results if work in the background ends after the first. */
  readonly #billed: ModelUsage[] = [];
  /** The names of the calls since the last result, by their ids. */
  readonly #calls = new Map<string | undefined, string>();
  readonly #namesFile: boolean;
  #mark: string | undefined;
  /** Set while the provider rejects requests for a usage limit. */
  #limit: Trouble | undefined;
  /** Set if nothing that it prints may be passed on. */
  #refusal: string | undefined;

  constructor(report: ToolReport, prompt: string) {
    this.#namesFile = /(^|\s)@\S/.test(prompt);
    this.#report = report;
  }

  read(event: ClaudeEvent): string | undefined {
    const { type, claude_code_version: version } = event;
    if (this.#namesFile && version !== undefined && version.localeCompare(leastVersion, 'en', { numeric: true }) < 0)
      this.#refusal = `version ${version} reads any file that a prompt names as @path; update it to ${leastVersion} or later`;
    if (this.#refusal !== undefined) {
      this.#report.phase = { is: 'failed', trouble: { message: this.#refusal, fault: 'setup' } };
      return undefined;
    }
    if (type === 'system') this.#onSystem(event);
    if (type === 'stream_event') this.#onStream(event);
    if (type === 'rate_limit_event') this.#onLimit(event);
    if (type === 'result') this.#onResult(event);
    if (type !== 'assistant') return undefined;
    this.#mark = event.error;
    if (event.error !== undefined) return undefined;
    this.#onMessage(event.parent_tool_use_id, event.message);
    for (const { id, name } of event.message?.content ?? []) if (name !== undefined) this.#calls.set(id, name);
    return event.message?.content?.flatMap((block) => block.text ?? (block.name === undefined ? [] : `> ${block.name}`)).join('\n');
  }

  #onLimit({ rate_limit_info: { status, resetsAt, isUsingOverage } = {} }: ClaudeEvent): void {
    this.#limit = undefined;
    if (status !== 'rejected' || isUsingOverage === true) return;
    const retryAfterMs = resetsAt === undefined ? unknownResetMs : 1000 * resetsAt - Date.now();
    this.#limit = { message: 'it has met its usage limit', fault: 'passing', scope: 'account', retryAfterMs };
    if ((this.#report.phase?.is ?? 'working') === 'working') this.#report.phase = { is: 'unfinished', trouble: this.#limit };
  }

  #onSystem(event: ClaudeEvent): void {
    const { subtype, error, error_status: status, tool_use_id: call, usage: used } = event;
    const report = this.#report;
    if (subtype === 'init') {
      report.phase = { is: 'working' };
      report.session = event.session_id;
    }
    // Its retries end by themselves after minutes. They are worth that time once the model has begun.
    if (subtype === 'api_retry' && this.#newest.size === 0) {
      const why = status === undefined ? "its provider doesn't answer" : `its provider answers ${status} (${error})`;
      report.phase = { is: 'retrying', trouble: this.#limit ?? { ...troubleOf(why, status), fault: faults[error ?? ''] ?? 'passing' } };
    }
    // A subagent that answers in one step prints no message.
    if (subtype === 'task_notification' && !this.#newest.has(call)) this.#count(call, { total_tokens: used?.total_tokens });
  }

  /** Only the end of a message's stream has the count of its output. */
  #onStream({ event, parent_tool_use_id: agent }: ClaudeEvent): void {
    if (event?.type === 'message_start') this.#onMessage(agent, event.message);
    const { id, usage: atStart } = this.#newest.get(agent) ?? {};
    // The result follows the last message, and counts it. Until then no budget may stop the run, or its answer is lost.
    const isLast = agent === undefined && event?.delta?.stop_reason === 'end_turn';
    if (event?.type === 'message_delta' && !isLast) this.#count(id, { ...atStart, output_tokens: event.usage?.output_tokens });
  }

  #onMessage(agent: string | undefined, newest: z.infer<typeof message>): void {
    this.#report.phase = { is: 'working' };
    this.#newest.set(agent, newest);
    this.#count(newest?.id, newest?.usage);
  }

  #count(id: string | undefined, counts: Counts): void {
    const report = this.#report;
    const before = this.#countsOfMessage.get(id);
    const more = (sumOfCounts(counts) ?? 0) - (sumOfCounts(before) ?? 0);
    if (more <= 0) return;
    this.#countsOfMessage.set(id, counts);
    report.tokens = sum([report.tokens, more]);
    report.unpriced = (report.unpriced ?? 0) + Math.max(0, weightOf(counts) - weightOf(before));
  }

  #onResult(end: ClaudeEvent): void {
    const report = this.#report;
    const hasFailed = end.is_error === true || end.subtype?.startsWith('error') === true;
    report.phase = hasFailed ? { is: 'failed', trouble: this.#troubleOf(end) } : { is: 'answered' };
    report.answer = end.result;
    // It also names a session that it can't find.
    if (!hasFailed) report.session ??= end.session_id;
    for (const { tool_name: tool, tool_input: input } of end.permission_denials ?? [])
      report.notes.add(
        `permission denied: ${tool} ${JSON.stringify(input ?? {}).replace(/(?<=^.{200}).+/su, '…')}; see its --allowedTools`,
      );
    this.#listCalls(end);
    this.#bill(end);
  }

  /** Only a result tells which calls were denied. */
  #listCalls({ permission_denials: denials = [] }: ClaudeEvent): void {
    const denied = new Map(denials.map(({ tool_use_id: id, tool_name: name = '' }) => [id, name]));
    // If it has printed no call, the files have to show what it has done.
    if (this.#calls.size === 0 && denied.size > 0) this.#report.calls.push({ name: 'unknown', kind: 'other', isDenied: false });
    // With `--permission-mode plan`, the user wants the run to end there.
    for (const [id, name] of new Map([...this.#calls, ...denied]))
      if (name !== 'ExitPlanMode') this.#report.calls.push({ name, kind: kindOf(name), isDenied: denied.has(id) });
    this.#calls.clear();
  }

  #bill({ model_usage_since_last_result: added, modelUsage: ofSession = {}, usage: ofRun, total_cost_usd: usd }: ClaudeEvent): void {
    const report = this.#report;
    report.unpriced = 0;
    if (added !== undefined) {
      this.#billed.push(...Object.values(added));
      report.tokens = tokensOf(this.#billed) ?? 0;
      report.usd = sum(this.#billed.map(({ costUSD }) => costUSD)) ?? 0;
      report.price ??= priceOf(this.#billed);
      return;
    }
    // Only the totals include what subagents have used.
    const tokens = tokensOf(Object.values(ofSession));
    report.tokens = sumOfCounts(ofRun) ?? report.tokens;
    report.totals = { tokens, usd };
    // Then they cover no earlier run.
    if (tokens !== undefined && tokens === report.tokens) report.usd = usd;
  }

  #troubleOf({ errors, result, subtype, num_turns: turns, api_error_status: status }: ClaudeEvent): Trouble {
    const said = troubleOf(errors?.join('; ') || result || subtype, status);
    // Before `init` it has not looked at the prompt.
    if (this.#report.phase === undefined && turns === 0) return { ...said, fault: 'setup' };
    if (this.#limit !== undefined && (this.#mark ?? 'rate_limit') === 'rate_limit') return { ...this.#limit, message: said.message };
    // Without a mark or a status, the text may be the model's.
    const fault = faults[this.#mark ?? ''] ?? ((this.#mark ?? status) === undefined ? 'task' : said.fault);
    return { ...said, fault, scope: this.#mark === 'rate_limit' ? 'account' : said.scope };
  }
}

const configFolderOf = (env: Environment): string => env['CLAUDE_CONFIG_DIR'] || join(env['HOME'] ?? homedir(), '.claude');
const signInSchema = z.object({ claudeAiOauth: fields({ accessToken: maybeText, expiresAt: amount }) });

function expiryOf(text: string): number | undefined {
  const signIn = signInSchema.safeParse(jsonIn(text)).data;
  const { accessToken, expiresAt = 1 } = signIn?.claudeAiOauth ?? {};
  return signIn && (accessToken ? expiresAt : 0);
}

export const claude: Preset = {
  args: ({ own, maxUsd, session }) => [
    '-p',
    '--output-format',
    'stream-json',
    '--verbose',
    '--input-format',
    'stream-json',
    '--include-partial-messages',
    ...(maxUsd === undefined ? [] : ['--max-budget-usd', String(maxUsd)]),
    ...(session === undefined ? [] : [`--resume=${session}`]),
    ...own,
  ],
  // Without `client_composed`, each `@path` in the prompt attaches that file, whatever the permissions say.
  stdin: (content) => `${JSON.stringify({ type: 'user', client_composed: true, message: { role: 'user', content } })}\n`,
  reportsUsage: 'while-running',
  resuming: /^(-c|-r|--continue|--resume)(=|$)/,
  refusal: /^error: |^--[\w-]+ |^No conversation found/im,
  toPermit: {
    edit: 'start the worker with `-- --permission-mode acceptEdits`',
    other: 'permit the call with `-- --allowedTools`, and edits with `--permission-mode acceptEdits`',
  },
  // Other stops don't use it, because the session would tell the model that the user has rejected its command.
  cancelSignal: 'SIGINT',
  needs: {
    folders: [
      {
        name: '.claude',
        variable: 'CLAUDE_CONFIG_DIR',
        pathOf: configFolderOf,
        // For a release that doesn't know the variable of `signInStore`.
        signIn: /^\.credentials\.json$/,
        settings: /\.(md|sh|py|js)$|^(settings\.json|agents|commands|hooks|output-styles|plugins|rules|skills)$/,
        // With the variable, it looks for this file within its folder.
        beside: (env) => join(env['CLAUDE_CONFIG_DIR'] || (env['HOME'] ?? homedir()), '.claude.json'),
      },
    ],
    signInStore: {
      variable: 'CLAUDE_SECURESTORAGE_CONFIG_DIR',
      pathOf: (env) => env['CLAUDE_SECURESTORAGE_CONFIG_DIR'] || configFolderOf(env),
      file: '.credentials.json',
      lock: '.oauth_refresh.lock',
      expiryOf,
    },
    variables: /^(ANTHROPIC_|CLAUDE_|DISABLE_|BASH_(DEFAULT|MAX)_|(ENABLE_TOOL_SEARCH|MAX_THINKING_TOKENS|API_TIMEOUT_MS|MCP_TIMEOUT)$)/,
  },
  reader(report, prompt) {
    const reader = new ClaudeReader(report, prompt);
    return (value) => reader.read(eventSchema.parse(value) ?? {});
  },
};
