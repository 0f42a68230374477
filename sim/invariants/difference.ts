import { equalBytes } from '../../src/core/bytes.ts';

/** The path to the first difference in plain data, with both values. An absent field equals an undefined one. */
export function differenceOf(found: unknown, expected: unknown): string | undefined {
  if (found === expected) return undefined;
  if (found instanceof Uint8Array && expected instanceof Uint8Array) return equalBytes(found, expected) ? undefined : ' has other bytes';
  if (found instanceof Map && expected instanceof Map) return differenceOf([...found], [...expected]);
  if (typeof found !== 'object' || typeof expected !== 'object' || found === null || expected === null)
    return ` is ${JSON.stringify(found)}, and not ${JSON.stringify(expected)}`;
  for (const key of [...Object.keys(expected), ...Object.keys(found).filter((each) => !(each in expected))]) {
    const difference = differenceOf(Reflect.get(found, key), Reflect.get(expected, key));
    if (difference !== undefined) return `.${key}${difference}`;
  }
  return undefined;
}
