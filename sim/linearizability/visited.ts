/**
 * The configurations that a search has visited: the set of linearised operations, and the state. A configuration is not
 * new if a visited one is equal except that it used fewer unanswered operations: that one can still use the others.
 */
export class Visited {
  readonly #answered: Uint32Array;
  readonly #unknown: Uint32Array;
  /** Sets of unanswered operations, by answered operations and state. */
  readonly #seen = new Map<string, Uint32Array[]>();
  #size = 0;
  /** The words of `#answered` before `#from` are full, and those from `#to` on are empty. */
  #from = 0;
  #to = 0;

  constructor(answered: number, unknown: number) {
    this.#answered = new Uint32Array(Math.ceil(answered / 32));
    this.#unknown = new Uint32Array(Math.ceil(unknown / 32));
  }

  get size(): number {
    return this.#size;
  }

  /** Adds an operation to the set of linearised ones, or removes it. */
  flip({ isAnswered, number }: { readonly isAnswered: boolean; readonly number: number }): void {
    const bits = isAnswered ? this.#answered : this.#unknown;
    bits[number >>> 5] = (bits[number >>> 5] ?? 0) ^ (1 << (number & 31));
    if (!isAnswered) return;
    this.#from = Math.min(this.#from, number >>> 5);
    this.#to = Math.max(this.#to, (number >>> 5) + 1);
  }

  /** True if this unanswered operation is linearised. */
  hasUnknown(number: number): boolean {
    return (((this.#unknown[number >>> 5] ?? 0) >>> (number & 31)) & 1) === 1;
  }

  /** Returns false if this configuration is not new. */
  add(state: string): boolean {
    const key = `${this.#nameOfAnswered()} ${state}`;
    const known = this.#seen.get(key);
    if (known?.some((each) => isSubset(each, this.#unknown)) === true) return false;
    this.#size++;
    if (known === undefined) this.#seen.set(key, [this.#unknown.slice()]);
    else known.push(this.#unknown.slice());
    return true;
  }

  /** The set as text. Only a few words in its middle are neither full nor empty, so the text has just those. */
  #nameOfAnswered(): string {
    const bits = this.#answered;
    while (bits[this.#from] === 0xffffffff) this.#from++;
    while (this.#to > this.#from && bits[this.#to - 1] === 0) this.#to--;
    return `${this.#from}:${bits.subarray(this.#from, this.#to).join()}`;
  }
}

const isSubset = (part: Uint32Array, whole: Uint32Array): boolean => part.every((word, at) => (word & ~(whole[at] ?? 0)) === 0);
