/**
 * Returns a function that takes items one by one, and passes them on together once the promises that have settled
 * with the first have had their turn. The event loop doesn't turn in between, so no item waits for a timer or a socket.
 */
export function gathered<T>(passOn: (items: readonly T[]) => void): (item: T) => void {
  const items: T[] = [];
  return (item) => {
    if (items.push(item) === 1) void Promise.resolve().then(() => passOn(items.splice(0)));
  };
}
