const sources = new WeakMap<AbortSignal, readonly AbortSignal[]>();

/**
 * Aborts when one of the signals does. `AbortSignal.any` of Node.js 20 holds its signals weakly, so a garbage
 * collection cancels one of `AbortSignal.timeout`. This keeps them for as long as the result lives.
 */
export function anySignal(...signals: readonly AbortSignal[]): AbortSignal {
  const any = AbortSignal.any([...signals]);
  sources.set(any, signals);
  return any;
}
