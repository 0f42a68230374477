import type { ChatReply } from './chat-reply.ts';

/** Twice the time within which a limit per minute ends. */
const persistenceMs = 120_000;
/** Two refusals with an idle night between them prove nothing. */
const minRounds = 4;
/** Requests that are refused within this time count as one round. */
const roundMs = 1000;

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
    if (nowMs - lastRoundMs < roundMs) return reply;
    this.#series = { firstMs, lastRoundMs: nowMs, rounds: rounds + 1 };
    if (this.#series.rounds < minRounds || nowMs - firstMs < persistenceMs) return reply;
    return {
      ...reply,
      is: 'setup',
      text: `${reply.text}; it has done so for over ${persistenceMs / 60_000} minutes, so check the account's credit`,
    };
  }
}
