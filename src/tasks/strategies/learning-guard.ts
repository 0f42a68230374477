/** The costs of attempts. */
export class Costs {
  count = 0;
  #sum = 0;
  #squares = 0;

  get mean(): number {
    return this.#sum / this.count;
  }

  /** The square of the mean's standard error. */
  get error(): number {
    return (this.#squares / this.count - this.mean ** 2) / this.count;
  }

  add(cost: number): void {
    // Old attempts fade, so that the guard notices when the agents change.
    const kept = this.count < maxSample ? 1 : 1 - 1 / maxSample;
    this.count = this.count * kept + 1;
    this.#sum = this.#sum * kept + cost;
    this.#squares = this.#squares * kept + cost * cost;
  }
}

const blockSize = 256;
const minSample = 64;
const maxSample = 2048;
/** Standard errors by which learning must cost more to be turned off. */
const margin = 2.5;
/** Blocks for which it is off the first time, and at the beginning of which every second one is a control. */
const firstBlocks = 16;

/**
 * Keeps a strategy that learns from doing harm in one queue. Choices are made in blocks, some of them without what was
 * learned. The later halves of the blocks are compared. Whole blocks matter: if one choice slows down the others, a
 * comparison task by task doesn't notice.
 */
export class LearningGuard {
  /** Choices since the comparison began; negative while learning is off. */
  #choices = 0;
  #offBlocks = firstBlocks;
  #learned = new Costs();
  #control = new Costs();

  /** Whether the next choice may use what was learned. */
  get mayLearn(): boolean {
    const block = Math.floor(this.#choices / blockSize);
    return block >= 0 && (block + 1) % (block < firstBlocks ? 2 : 8) !== 0;
  }

  /** Counts a choice. Returns where its cost belongs, if it is compared. */
  onChoice(): Costs | undefined {
    const costs = this.#choices % blockSize < blockSize / 2 ? undefined : this.mayLearn ? this.#learned : this.#control;
    this.#choices++;
    if (this.#isHarmful) {
      this.#choices = -this.#offBlocks * blockSize;
      this.#offBlocks *= 2;
      this.#learned = new Costs();
      this.#control = new Costs();
    }
    return costs;
  }

  get #isHarmful(): boolean {
    const learned = this.#learned;
    const control = this.#control;
    return (
      Math.min(learned.count, control.count) >= minSample && learned.mean - control.mean > margin * Math.sqrt(learned.error + control.error)
    );
  }
}
