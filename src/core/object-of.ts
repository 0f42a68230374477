/** The highest name that counts as an index of an array. */
const lastIndex = String(2 ** 32 - 2);

/**
 * Like `Object.fromEntries`, for names that a client chooses. V8 keeps names that are numbers in an array as long as
 * the highest, so `1023` and `2500` would take 30 KB. An object that has once had a huge one keeps them in a table.
 */
export function objectOf<T>(entries: readonly (readonly [string, T])[]): Record<string, T> {
  const numbered = entries.find(([name]) => /^\d/.test(name));
  if (numbered === undefined) return Object.fromEntries(entries);
  const object = Object.fromEntries([[lastIndex, numbered[1]], ...entries]);
  if (entries.every(([name]) => name !== lastIndex)) Reflect.deleteProperty(object, lastIndex);
  return object;
}

/** A copy of a client's object that takes no more memory than its fields need. */
export const compact = <T>(object: Readonly<Record<string, T>>): Record<string, T> => objectOf(Object.entries(object));

/** True for an object of JSON or a map of msgpack. Lists and bytes are none. */
export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !ArrayBuffer.isView(value);
