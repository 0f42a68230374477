/**
 * `{ ...first, ...second }` for code that runs for each command or turn. If a literal begins with a spread and has
 * further fields, Node.js 20 makes new hidden classes each time, and every reader of the result misses its caches.
 */
export const merged = <A extends object, B extends object>(first: A, second: B): A & B => Object.assign({}, first, second);
