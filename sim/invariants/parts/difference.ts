import { equalBytes } from '../../../src/core/bytes.ts';

/** The first field in which plain values differ, with both contents. An absent field equals an undefined one. */
export function differenceOf(a: unknown, b: unknown): string | undefined {
  if (a === b) return undefined;
  if (a instanceof Uint8Array && b instanceof Uint8Array) return equalBytes(a, b) ? undefined : ' has other bytes';
  if (a instanceof Map && b instanceof Map) return differenceOf([...a], [...b]);
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null)
    return ` is ${JSON.stringify(b)} instead of ${JSON.stringify(a)}`;
  for (const key of [...Object.keys(a), ...Object.keys(b).filter((each) => !(each in a))]) {
    const difference = differenceOf(Reflect.get(a, key), Reflect.get(b, key));
    if (difference !== undefined) return `.${key}${difference}`;
  }
  return undefined;
}
