import * as z from 'zod';
import { shortenedText } from '../client/worker/outcome.ts';
import { jsonIn } from '../core/parse-json.ts';
import { troubleOf } from '../executor/drivers/trouble.ts';
import { retryAfterMsIn } from '../network/retry-after.ts';
import { maxRestMs } from '../state/bounds.ts';
import type { TokenCounts } from './bill.ts';
import { withoutPadding, withoutReasoning } from './reasoning.ts';

/**
 * Why a request has brought no answer.
 *
 * - `task`: the same request would fail again.
 * - `format`: the server may accept a plainer way to ask for JSON.
 * - `wrong`: the server has itself found that the model's answer doesn't fit the schema.
 * - `glitch`: either the server or the request is at fault.
 * - `crowded`: the running requests have filled the one context that they share in llama.cpp.
 * - `outage`: the server answers no request for now.
 * - `limit`: the account has to wait.
 * - `setup`: no request succeeds until a person acts.
 */
export type ChatFault = 'task' | 'format' | 'wrong' | 'glitch' | 'crowded' | 'outage' | 'limit' | 'setup';

export interface ChatReply {
  readonly is: 'answer' | ChatFault;
  /** The answer, or the description of the fault. */
  readonly text: string;
  /** Set if the model has worked, also without success. */
  readonly tokens?: (TokenCounts & { readonly areEstimated?: true }) | undefined;
  readonly retryAfterMs?: number | undefined;
  /** The HTTP status of an error. */
  readonly status?: number | undefined;
  /** The server blames the length of the prompt. */
  readonly isTooLong?: boolean | undefined;
  /** The limit may as well be an account without credit (`QuotaRefusals`). */
  readonly mayLackCredit?: boolean | undefined;
  /** The model that has answered, if the server names it. */
  readonly model?: string | undefined;
}

export interface ChatExchange {
  readonly url: string;
  readonly sent: string;
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string;
}

const words = z.string().optional().catch(undefined);
const count = z.int().min(0).max(1e8);

const usageBody = z.object({
  usage: z.object({
    prompt_tokens: count,
    completion_tokens: count.catch(0),
    total_tokens: count.catch(0),
    prompt_tokens_details: z
      .object({ cached_tokens: count.catch(0), cache_write_tokens: count.catch(0) })
      .catch({ cached_tokens: 0, cache_write_tokens: 0 }),
  }),
});

const contentParts = z
  .array(z.object({ type: words, text: words }))
  .transform((parts) => parts.map(({ type, text }) => (type === 'text' ? text : '')).join(''));
const choiceBody = z.object({
  finish_reason: words,
  message: z
    .object({ content: z.union([z.string(), contentParts]).catch(''), refusal: words, reasoning: words, reasoning_content: words })
    .catch({ content: '' }),
});
const completionBody = z.object({ choices: z.array(choiceBody), model: words });

const errorFields = z.object({ message: z.string(), code: z.unknown().optional(), param: words });
const errorBody = z.union([
  z.object({ error: errorFields }).transform(({ error }) => error),
  z.object({ error: z.string() }).transform(({ error }) => errorFields.parse({ message: error })),
  errorFields,
]);

/** The usual rule of thumb for English. */
const bytesPerToken = 4;
const estimate = (text: string): number => Math.ceil(Buffer.byteLength(text) / bytesPerToken);

/** Reads the answer to `POST /chat/completions`. */
export function chatReplyOf(exchange: ChatExchange): ChatReply {
  // Google wraps an error in a list.
  const [json] = [jsonIn(exchange.body)].flat();
  const completion = exchange.status < 300 ? completionBody.safeParse(json).data : undefined;
  const choice = completion?.choices[0];
  const tokens = tokensIn(json);
  if (choice === undefined) return { ...failureIn(exchange, json), tokens };
  return {
    ...outcomeOfChoice(choice, exchange.sent),
    model: completion?.model,
    tokens: tokens ?? {
      input: estimate(exchange.sent),
      cached: 0,
      cacheWritten: 0,
      output: estimate(choice.message.content),
      areEstimated: true,
    },
  };
}

function tokensIn(json: unknown): TokenCounts | undefined {
  const usage = usageBody.safeParse(json).data?.usage;
  if (usage === undefined) return undefined;
  const { prompt_tokens: input, prompt_tokens_details: details } = usage;
  const cached = Math.min(input, details.cached_tokens);
  const cacheWritten = Math.min(input - cached, details.cache_write_tokens);
  // Some servers count the tokens of reasoning only in the total.
  return { input, cached, cacheWritten, output: Math.max(usage.completion_tokens, usage.total_tokens - input) };
}

const normalEnd = /^(stop|stop_sequence|eos|eos_token|end_turn|complete|)$/i;

function outcomeOfChoice(
  {
    finish_reason: reason = '',
    message: { content, refusal = '', reasoning = '', reasoning_content: apart = '' },
  }: z.infer<typeof choiceBody>,
  sent: string,
): ChatReply {
  if (refusal !== '') return { is: 'task', text: `the model has refused to answer: ${shortenedText(refusal, 500)}` };
  if (/length|max_tokens/i.test(reason))
    return {
      is: 'task',
      text: `the answer was cut off (finish_reason ${reason}); raise max_completion_tokens with --params (max_tokens for older servers), or the server's context`,
    };
  if (/filter|safety|refusal/i.test(reason)) return { is: 'task', text: `the server has refused the answer (finish_reason ${reason})` };
  if (!normalEnd.test(reason)) return { is: 'glitch', text: `the answer is unfinished (finish_reason ${reason})` };
  // If the server has taken the reasoning out, any mark in the content is a part of the answer.
  return { is: 'answer', text: reasoning + apart === '' ? withoutReasoning(content, sent) : withoutPadding(content) };
}

function failureIn({ url, status, headers, body }: ChatExchange, json: unknown): ChatReply {
  if (status >= 300 && status < 400)
    return { is: 'setup', text: `${url} redirects to ${String(headers['location'])}; the key follows no redirect, so correct --base-url` };
  const { message = body, code, param } = errorBody.safeParse(json).data ?? {};
  const details = [code, param].filter((each) => typeof each === 'string').map((each) => ` (${each})`);
  const said = shortenedText(message.replaceAll(/\s+/g, ' ').trim(), 600) + details.join('');
  if (status === 500 && /context size has been exceeded/i.test(said))
    return { is: 'crowded', text: `${url} answers 500: ${said} Lower --concurrency, or give the server a larger context` };
  // A gateway that has sent its headers early can report an error only in the body.
  const meant = status < 300 && typeof code === 'number' ? code : status;
  const retryAfterMs = retryAfterIn(headers) ?? (meant === 429 || meant >= 500 ? troubleOf(said, meant).retryAfterMs : undefined);
  const isTooLong = tooLong.test(said) || meant === 413;
  const lead = meant === 404 ? 'check --base-url and --model: ' : isTooLong ? 'the prompt is too long: ' : '';
  const what = meant < 300 ? 'with no chat completion' : meant;
  const is = code === 'json_validate_failed' || body.includes('"failed_generation"') ? 'wrong' : faultOf(meant, said, retryAfterMs);
  const mayLackCredit = is === 'limit' && retryAfterMs === undefined && quotaCode.test(said);
  return { is, text: `${lead}${url} answers ${what}: ${said}`, retryAfterMs, status: meant, isTooLong, mayLackCredit };
}

const tooLong = /(request|prompt|input) (is )?too (large|long)|context.(window|length|size)/i;
const quotaCode = /insufficient.quota/i;
const aboutFormat = /response.format|json.(object|mode)|schema|grammar|structured output|system (role|message)|roles must alternate/i;
const aboutSetup =
  /(invalid|unknown) model|not a valid model|model.not.(found|exist)|(invalid|incorrect).api.key|(unsupported|unknown|unrecognized) (parameter|value|request argument)/i;

function faultOf(status: number, said: string, retryAfterMs: number | undefined): ChatFault {
  if (status === 401) return 'setup';
  const { fault } = troubleOf(said, status);
  if (status === 413 || tooLong.test(said)) return 'task';
  if ([402, 403, 429].includes(status) && retryAfterMs !== undefined) return 'limit';
  if (status === 429 && quotaCode.test(said)) return 'limit';
  if ([400, 422, 500, 501].includes(status) && aboutFormat.test(said)) return 'format';
  if ([502, 503, 529].includes(status)) return 'outage';
  if (fault === 'setup' || [405, 407, 501].includes(status) || aboutSetup.test(said)) return 'setup';
  if (status === 429) return 'limit';
  return status < 300 || fault === 'passing' ? 'glitch' : 'task';
}

/** A date counts from the server's own time, because the clocks may differ. The result is at least 1. */
function retryAfterIn(headers: ChatExchange['headers']): number | undefined {
  const [after = '', exact = '', date = ''] = ['retry-after', 'retry-after-ms', 'date'].map((name) => words.parse(headers[name]));
  const named = retryAfterMsIn(after, Date.parse(date) || Date.now());
  const ms = [Number.parseFloat(exact), named].find(Number.isFinite);
  return ms === undefined ? undefined : Math.min(Math.max(1, ms), maxRestMs);
}
