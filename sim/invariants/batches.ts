import type { Entry } from '../../src/raft/messages.ts';
import { decodeEntry } from '../../src/wire/commands.ts';
import { hold } from '../violation.ts';
import type { Invariant, NodeView } from './invariant.ts';

/**
 * An honest leader's entry holds as many commands as it says, within the limit (`src/wire/commands.ts`). All nodes
 * would skip any other alike, and its clients would only time out.
 */
export class BatchesAreWhole implements Invariant {
  readonly name = 'batches-are-whole';
  readonly #hadLiars: () => boolean;

  constructor(hadLiars: () => boolean) {
    this.#hadLiars = hadLiars;
  }

  onApplied(_node: NodeView, { kind, index, count, data }: Entry, isFirst: boolean): void {
    if (!isFirst || kind !== 'command' || count === 1 || this.#hadLiars()) return;
    const found = decodeEntry(data)?.commands.length ?? 0;
    hold(found === count, this.name, () => `the entry at ${index} has ${found} commands instead of ${count}`);
  }
}
