import type { Usage } from '../../client/index.ts';

/** The tokens of one request. `cached` are a part of `input`. */
export interface TokenCounts {
  readonly input: number;
  readonly cached: number;
  readonly output: number;
}

/** US dollars for a million tokens of each kind. */
export type Prices = Readonly<Record<keyof TokenCounts, number>>;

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

  charge({ input, cached, output }: TokenCounts): Usage {
    const [prices, tokens] = [this.#prices, input + output];
    if (prices === undefined) return { tokens };
    const due = this.#carriedMillionths + (input - cached) * prices.input + cached * prices.cached + output * prices.output;
    const charged = Math.max(0, Math.round(due));
    this.#carriedMillionths = due - charged;
    return { tokens, usd: charged / 1e6 };
  }
}
