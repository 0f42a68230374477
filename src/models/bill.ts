import type { Usage } from '../client/index.ts';

/** The tokens of one request. `cached` and `cacheWritten` are parts of `input`. */
export interface TokenCounts {
  readonly input: number;
  readonly cached: number;
  readonly cacheWritten: number;
  readonly output: number;
}

/** US dollars for a million tokens of each kind. */
export type Prices = Readonly<Record<'input' | 'cached' | 'output', number>>;

/** The price of input that is written to the cache, relative to other input. OpenAI and Anthropic have the same. */
const cacheWriteFactor = 1.25;

/**
 * Turns tokens into usage. The cluster counts whole millionths of a dollar, and a cheap request costs only a few.
 * So the error of each rounding is carried to the next request, and the sum stays within a millionth of the true one.
 */
export class Bill {
  readonly #prices: Prices | undefined;
  #carriedMillionths = 0;

  constructor(prices: Prices | undefined) {
    this.#prices = prices;
  }

  charge({ input, cached, cacheWritten, output }: TokenCounts): Usage {
    const prices = this.#prices;
    const tokens = input + output;
    if (prices === undefined) return { tokens };
    const uncached = input - cached - cacheWritten + cacheWriteFactor * cacheWritten;
    const due = this.#carriedMillionths + uncached * prices.input + cached * prices.cached + output * prices.output;
    const charged = Math.max(0, Math.round(due));
    this.#carriedMillionths = due - charged;
    return { tokens, usd: charged / 1e6 };
  }
}
