import { checkLinearizable, type Model, type Operation } from '../../../../sim/linearizability/index.ts';

/** One write of the counter, which stores its count and its fence. */
export interface Raise {
  readonly language: string;
  readonly fence: number;
  readonly count: number;
  readonly invokedUs: number;
  end?: { readonly outcome: 'written' | 'refused' | 'unknown'; readonly returnedUs: number };
}

interface Read {
  readonly count: number;
  /** Of the raise that has written this count. */
  readonly fence: number;
  readonly invokedUs: number;
  readonly returnedUs: number;
}

/** Both operations answer with the count that they leave. */
const counterModel: Model<number, 'raise' | 'read', number> = {
  initial: 0,
  step(count, input, output) {
    const after = input === 'raise' ? count + 1 : count;
    return (output ?? after) === after ? after : undefined;
  },
  keyOf: String,
};

export const nowUs = (): number => Math.round(1000 * performance.now());

/** The history of one counter, as its clients saw it. */
export class Ledger {
  readonly #raises: Raise[] = [];
  readonly #reads: Read[] = [];

  /** Returns the count in the value. */
  noteRead(value: string, invokedUs: number): number {
    const [count = NaN, fence = NaN] = value.split(' ').map(Number);
    this.#reads.push({ count, fence, invokedUs, returnedUs: nowUs() });
    return count;
  }

  beginRaise(language: string, fence: number, count: number): Raise {
    const raise = { language, fence, count, invokedUs: nowUs() };
    this.#raises.push(raise);
    return raise;
  }

  get acknowledged(): readonly Raise[] {
    return this.#raises.filter(({ end }) => end?.outcome === 'written');
  }

  /** Raises without an answer whose value some read has found. One that no read has found, even the last, had no effect. */
  get proven(): readonly Raise[] {
    const found = new Set(this.#reads.map(({ fence }) => fence));
    return this.#raises.filter(({ end, fence }) => (end?.outcome ?? 'unknown') === 'unknown' && found.has(fence));
  }

  get isLinearizable(): boolean | 'gave-up' {
    const reads = this.#reads.map(({ count, invokedUs, returnedUs }) => ({
      client: 0,
      input: 'read' as const,
      invokedUs,
      outcome: { kind: 'ok' as const, output: count, returnedUs },
    }));
    return checkLinearizable(counterModel, [...reads, ...this.#raises.map(operationOf)]).ok;
  }
}

function operationOf({ fence, count, invokedUs, end }: Raise): Operation<'raise', number> {
  const call = { client: fence, input: 'raise', invokedUs } as const;
  if (end?.outcome === 'written') return { ...call, outcome: { kind: 'ok', output: count, returnedUs: end.returnedUs } };
  return { ...call, outcome: { kind: end?.outcome === 'refused' ? 'fail' : 'unknown' } };
}
