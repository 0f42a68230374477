import { differenceOf } from '../difference.ts';

/** Names the first field in which the state differs from the model. */
export function flawIn(what: string, fields: Readonly<Record<string, readonly [found: unknown, expected: unknown]>>): string | undefined {
  for (const name in fields) {
    const difference = differenceOf(fields[name]?.[0], fields[name]?.[1]);
    if (difference !== undefined) return `${what}: ${name}${difference.slice(0, 400)}`;
  }
  return undefined;
}

/** A text that is equal for equal amounts. */
export const sumsText = (sums: ReadonlyMap<string, number> | undefined): string =>
  sums === undefined || sums.size === 0
    ? ''
    : Array.from(sums, ([unit, amount]) => (amount === 0 ? '' : `${amount} ${unit};`))
        .toSorted()
        .join('');
