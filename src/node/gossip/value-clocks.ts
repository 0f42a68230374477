import { BoundedMap } from '../../core/bounded-map.ts';
import type { NodeId } from '../../core/ids.ts';
import { bootOf, type Dot, numberOf } from '../../gossip/dot.ts';
import type { Sibling } from '../../gossip/entry.ts';

/** A dot for people: the write with the number `counter` since this start of the node. */
export interface DotView {
  readonly node: string;
  readonly start: number;
  readonly counter: number;
}

export interface WriteView extends DotView {
  /** Null for a removal; absent if this node doesn't know the text. */
  readonly value?: string | null | undefined;
}

/** A published value with its vector clock. It has several writes if they are concurrent, the winner first. */
export interface ValueClock {
  readonly name: string;
  readonly clock: readonly DotView[];
  readonly writes: readonly WriteView[];
}

export const dotView = ({ node, counter }: Dot, nameOf: (node: NodeId) => string): DotView => ({
  node: nameOf(node),
  start: bootOf(counter),
  counter: numberOf(counter),
});

export const textIn = ({ value }: Sibling): string | null => (value === undefined ? null : Buffer.from(value).toString());

/** Enough for the longest report of a heal. */
const maxTexts = 4000;

/** The texts of writes that were concurrent. The report of a heal has only their dots, and outlasts the values. */
export class ConcurrentTexts {
  readonly #texts = new BoundedMap<string, string | null>(maxTexts);

  note(siblings: readonly Sibling[]): void {
    if (siblings.length > 1) for (const sibling of siblings) this.#texts.set(keyOf(sibling.dot), textIn(sibling));
  }

  of(dot: Dot): string | null | undefined {
    return this.#texts.get(keyOf(dot));
  }
}

const keyOf = ({ node, counter }: Dot): string => `${node}:${counter}`;
