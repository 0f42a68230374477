import { setTimeout as pause } from 'node:timers/promises';
import { FatalTaskError } from '../client/index.ts';
import { Semaphore } from '../client/semaphore.ts';
import { reportModel } from '../client/worker/handler-call.ts';
import { anySignal } from '../core/abort-signals.ts';
import { BoundedMap } from '../core/bounded-map.ts';
import { systemTimers } from '../core/system-time.ts';
import type { Driver, Turn } from '../executor/drivers/driver.ts';
import { demandWholeQuestion, questionOf } from '../executor/drivers/prompt.ts';
import { minimalPrompt } from '../executor/drivers/trouble.ts';
import type { Execution } from '../executor/execution/execution.ts';
import { unavailable, WorkerBrokenError } from '../executor/execution/unavailable.ts';
import { Bill, type Prices } from './bill.ts';
import type { ChatFault, ChatReply } from './chat-reply.ts';
import { type ChatMessage, type ChatRequest, chatRequestOf, type JsonMode, plainerMode, promptBytesOf } from './chat-request.ts';
import { ChatServer, type ChatServerOptions } from './chat-server.ts';
import { cutText, isSameCount, padded, signsOfCut } from './cut-prompt.ts';

export interface ModelOptions extends ChatServerOptions {
  readonly model: string;
  /** The variable from which the key comes, for messages. */
  readonly keyVariable: string;
  /** Requests at once. Further tasks wait here. */
  readonly concurrency?: number | undefined;
  readonly prices?: Prices | undefined;
  /** Further fields of each request, such as `temperature`. */
  readonly params?: Readonly<Record<string, unknown>> | undefined;
}

/** The pauses before a failed request is sent again within its attempt. */
const retryPausesMs: { readonly [Fault in ChatReply['is']]?: readonly number[] } = {
  wrong: [0, 0],
  glitch: [200, 800],
  outage: [200, 800],
  crowded: [200, 800, 2000, 4000, 8000],
};
/** A correction waits out this many usage limits, because a release would lose a paid answer. */
const maxLimitsInTurn = 5;
/** The longest usage limit that a correction waits out. */
const maxLimitMs = 120_000;
/** The cluster's first rest if the server names no time. By then the cluster also knows of a longer rest. */
const firstRestMs = 5000;
/** For a task without a timeout of its own, so that a server which hangs can't hold it forever. */
const maxSilenceMs = 3_600_000;

/** Stands for an empty answer in a conversation, because some servers refuse an empty message. */
const nothing = '(nothing)';

/** Whether a failure may be that of one task, as well as that of all. Only a minimal request can tell. */
function isInDoubt({ is, status }: ChatReply): boolean {
  if (is === 'setup') return status === 400 || status === 403 || status === 422;
  return is === 'glitch' || ((is === 'task' || is === 'format') && status !== undefined);
}

/** An empty text is no answer. With a schema, it first goes back to the model like any wrong answer. */
const demandingText = (reply: ChatReply): ChatReply =>
  reply.is === 'answer' && reply.text === '' ? { is: 'glitch', text: "the model's answer is empty", tokens: reply.tokens } : reply;

/** Asks a model of an OpenAI-compatible server. The turns of an execution form one conversation. */
export class ModelDriver implements Driver {
  readonly files = 'none';
  readonly #options: ModelOptions;
  readonly #server: ChatServer;
  readonly #bill: Bill;
  readonly #requests: Semaphore;
  /** The messages after each execution's prompt. */
  readonly #conversations = new WeakMap<Execution, readonly ChatMessage[]>();
  /** The mode that has worked for each schema. */
  readonly #modes = new BoundedMap<string, JsonMode>(64);
  readonly #quotaRefusals = new QuotaRefusals();
  /** The length of the longest request that the server has answered. */
  #answeredBytes = 0;
  /** The newest rate limit. */
  #limit: { readonly reply: ChatReply; readonly sinceMs: number } | undefined;

  constructor(options: ModelOptions) {
    this.#options = options;
    this.#server = new ChatServer(options);
    this.#bill = new Bill(options.prices);
    this.#requests = new Semaphore(systemTimers, options.concurrency ?? Infinity);
  }

  async takeTurn(execution: Execution, { request }: Turn): Promise<string> {
    const { task } = execution;
    // An attempt that reports nothing would cost the reserve of its queue.
    execution.spend({});
    demandWholeQuestion(task);
    if (questionOf(task).trim() === '') throw new FatalTaskError('the prompt is empty, because the row has only empty cells for it');
    const later: readonly ChatMessage[] =
      request === undefined ? [] : [...(this.#conversations.get(execution) ?? []), { role: 'user', content: request }];
    if (!(await this.#requests.enter(execution.ended))) execution.ended.throwIfAborted();
    const reply = await this.#askAndBlame(execution, later).finally(() => this.#requests.leave());
    if (reply.is !== 'answer') throw this.#errorOf(reply.is, reply, execution);
    this.#reportModel(execution, reply);
    this.#conversations.set(execution, [...later, { role: 'assistant', content: reply.text || nothing }]);
    return execution.host.secrets.mask(reply.text);
  }

  #reportModel({ context, host }: Execution, reply: ChatReply): void {
    const asked = this.#options.model;
    const model = reply.model?.trim() || asked;
    if (model !== asked) host.logOnce('model', `the server answers with the model ${model}, and was asked for ${asked}`);
    reportModel(context, model);
  }

  /** A failure counts against its task only if the server answers a minimal request, and then fails the task again. */
  async #askAndBlame(execution: Execution, later: readonly ChatMessage[]): Promise<ChatReply> {
    const reply = await this.#askInAnyMode(execution, later);
    if (!isInDoubt(reply)) return reply;
    const failedBytes = reply.isTooLong === true ? 0 : promptBytesOf(chatRequestOf(execution.task, later, 'prompt'));
    const minimal = demandingText(await this.#ask(execution, minimalRequest(failedBytes, this.#answeredBytes)));
    if (minimal.is === 'limit' || minimal.is === 'outage' || minimal.is === 'setup') return minimal;
    // An empty answer confirms only another empty answer.
    if (isInDoubt(minimal) && (minimal.tokens === undefined || reply.tokens !== undefined))
      return { ...minimal, is: 'limit', text: `even a minimal request fails: ${minimal.text}` };
    // The account's fault may have ended between the two requests.
    const again = await this.#askInAnyMode(execution, later);
    return again.is === 'setup' && isInDoubt(again) ? { ...again, is: 'task' } : again;
  }

  async #askInAnyMode(execution: Execution, later: readonly ChatMessage[]): Promise<ChatReply> {
    const { task, host } = execution;
    const schema = JSON.stringify(task.answerSchema ?? null);
    for (let mode = this.#modes.get(schema) ?? 'json_schema'; ;) {
      const request = chatRequestOf(task, later, mode);
      const reply = await this.#askWithRetries(execution, request, later.length > 0);
      if (reply.is === 'answer') this.#modes.set(schema, mode);
      const cut = await this.#cutOf(execution, request, reply);
      if (cut !== undefined) return cut;
      const plainer = reply.is === 'format' ? plainerMode(mode, task) : undefined;
      const mayBeEmpty = task.answerSchema !== undefined && later.filter(({ content }) => content === nothing).length < 2;
      if (plainer === undefined) return mayBeEmpty ? reply : demandingText(reply);
      host.logOnce(mode, `the server refuses ${mode}, so only the prompt has the schema; answers are still checked: ${reply.text}`);
      mode = plainer;
    }
  }

  /** The failure of an answer for which the server has read only a part of the request. */
  async #cutOf(execution: Execution, request: ChatRequest, { is, tokens }: ChatReply): Promise<ChatReply | undefined> {
    if (is !== 'answer' || tokens === undefined || tokens.areEstimated) return undefined;
    const signs = signsOfCut(request, tokens.input);
    const second = signs === 'one' ? await this.#askWithRetries(execution, padded(request), true) : undefined;
    const isCut = signs === 'both' || (second?.tokens !== undefined && isSameCount(tokens.input, second.tokens.input));
    return isCut ? { is: 'task', text: cutText(request, tokens.input) } : undefined;
  }

  async #askWithRetries(execution: Execution, request: ChatRequest, hasPaidAnswer: boolean): Promise<ChatReply> {
    for (let limits = 0, retries = 0; ;) {
      const known = this.#presentLimit();
      const reply = known ?? (await this.#ask(execution, request));
      const { is, retryAfterMs } = reply;
      let pauseMs: number | undefined;
      if (is === 'limit' && hasPaidAnswer && (known !== undefined || limits++ < maxLimitsInTurn)) pauseMs = retryAfterMs ?? firstRestMs;
      if (is !== 'limit' && (retryAfterMs ?? reply.tokens) === undefined) pauseMs = retryPausesMs[is]?.[retries++];
      if (pauseMs === undefined || pauseMs > maxLimitMs) return reply;
      // Requests that have failed together must not return together.
      await pause(pauseMs + Math.random() * Math.min(pauseMs / 2, 1000), undefined, { signal: execution.ended });
    }
  }

  /** Holds back requests until the cluster rests the agent. From then on, `quorate agent wake` may end the rest. */
  #presentLimit(): ChatReply | undefined {
    if (this.#limit === undefined) return undefined;
    const { reply, sinceMs } = this.#limit;
    const passedMs = performance.now() - sinceMs;
    if (passedMs >= Math.min(reply.retryAfterMs ?? Infinity, firstRestMs)) return undefined;
    return { ...reply, retryAfterMs: reply.retryAfterMs && reply.retryAfterMs - passedMs };
  }

  /** Sends one request, and reports its cost whatever its outcome. */
  async #ask({ context, ended, spend, host }: Execution, request: ChatRequest): Promise<ChatReply> {
    const { model, params } = this.#options;
    const silence = new AbortController();
    const giveUp = (): void => silence.abort(new Error('the model has not answered within an hour; --attempt-timeout can allow more'));
    const timer = context.attemptTimeoutMs === undefined ? setTimeout(giveUp, maxSilenceMs) : undefined;
    const received = await this.#server
      .complete({ ...params, model, ...request }, anySignal(ended, silence.signal))
      .finally(() => clearTimeout(timer));
    const reply = this.#quotaRefusals.judged(received, performance.now());
    if (reply.tokens !== undefined) spend(this.#bill.charge(reply.tokens));
    if (reply.tokens?.areEstimated) host.logOnce('estimate', 'warning: the server reports no usage, so 4 bytes count as one token');
    if (reply.is === 'answer') this.#answeredBytes = Math.max(this.#answeredBytes, promptBytesOf(request));
    if (reply.is === 'limit') this.#limit = { reply, sinceMs: performance.now() };
    return reply;
  }

  #errorOf(fault: ChatFault, { text, retryAfterMs }: ChatReply, { task }: Execution): Error {
    const { key, keyVariable } = this.#options;
    if (fault === 'setup')
      return new WorkerBrokenError(`${text}; ${key === undefined ? `${keyVariable} is not set` : `the key is from ${keyVariable}`}`);
    if (fault === 'limit' || fault === 'outage')
      return unavailable(task, text, { retryAfterMs, scope: fault === 'limit' ? 'account' : 'agent' });
    return fault === 'glitch' || fault === 'crowded' ? new Error(text) : new FatalTaskError(text);
  }
}

/** About 500 tokens, for which every server has room. */
const alwaysFitsBytes = 2000;
const filler = ' Ignore this sentence.';

/**
 * A request that has nothing of a failed task but its length, because an account may have credit only for a tiny one.
 * It is no longer than the server is known to accept, so that it doesn't fail along with a row that is too long.
 */
function minimalRequest(failedBytes: number, answeredBytes: number): ChatRequest {
  const bytes = Math.min(failedBytes, Math.max(answeredBytes, alwaysFitsBytes));
  return {
    messages: [{ role: 'user', content: bytes > minimalPrompt.length ? `${minimalPrompt}\n`.padEnd(bytes, filler) : minimalPrompt }],
  };
}

/** Twice the time within which a limit per minute ends. */
const quotaPersistenceMs = 120_000;
/** Two refusals with an idle night between them prove nothing. */
const minQuotaRounds = 4;
/** Requests that are refused within this time count as one round. */
const quotaRoundMs = 1000;

/**
 * Tells the two meanings of 429 `insufficient_quota` apart by whether it persists. OpenAI means an account without
 * credit, and Alibaba its limit of tokens per minute.
 */
export class QuotaRefusals {
  /** The refusals since the model last worked. */
  #series: { readonly firstMs: number; readonly lastRoundMs: number; readonly rounds: number } | undefined;

  /** Returns the reply, or a fault of the setup in place of a refusal that has persisted. */
  judged(reply: ChatReply, nowMs: number): ChatReply {
    if (reply.tokens !== undefined) this.#series = undefined;
    if (reply.mayLackCredit !== true) return reply;
    const { firstMs, lastRoundMs, rounds } = this.#series ?? { firstMs: nowMs, lastRoundMs: -Infinity, rounds: 0 };
    if (nowMs - lastRoundMs < quotaRoundMs) return reply;
    this.#series = { firstMs, lastRoundMs: nowMs, rounds: rounds + 1 };
    if (this.#series.rounds < minQuotaRounds || nowMs - firstMs < quotaPersistenceMs) return reply;
    return {
      ...reply,
      is: 'setup',
      text: `${reply.text}; it has done so for over ${quotaPersistenceMs / 60_000} minutes, so check the account's credit`,
    };
  }
}
