/**
 * The items of several sources as they come, each source's in its order. The first error ends all. `end` must make the
 * sources end, because a generator that waits can't be left.
 */
export async function* interleaved<T>(sources: readonly AsyncIterator<T>[], end: () => void): AsyncGenerator<T> {
  const arrived: (() => { readonly source: AsyncIterator<T>; readonly result: IteratorResult<T> })[] = [];
  let wake = (): void => {};
  const ask = async (source: AsyncIterator<T>): Promise<void> => {
    try {
      const result = await source.next();
      arrived.push(() => ({ source, result }));
    } catch (error) {
      arrived.push(() => {
        throw error;
      });
    }
    wake();
  };
  const woken = (): Promise<void> =>
    new Promise((resolve) => {
      wake = resolve;
    });
  try {
    for (const source of sources) void ask(source);
    for (let open = sources.length; open > 0;) {
      const next = arrived.shift()?.();
      if (next === undefined) await woken();
      else if (next.result.done === true) open--;
      else {
        yield next.result.value;
        void ask(next.source);
      }
    }
  } finally {
    end();
    for (const source of sources) source.return?.().catch(() => {});
  }
}
