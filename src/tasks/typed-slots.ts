/**
 * An agent's free slots by the type that its claims name; undefined counts those that take any type. A claim with
 * several types counts for each of them.
 */
export type TypedSlots = ReadonlyMap<string | undefined, number>;

/** The slots of claims that all take the same types. */
export const slotsAlike = (slots: number, types: Iterable<string> | undefined): TypedSlots =>
  new Map([...(types ?? [undefined])].map((type) => [type, slots]));

export const hasSlot = (free: TypedSlots, type: string): boolean => (free.get(type) ?? 0) + (free.get(undefined) ?? 0) > 0;

/** Takes a slot of this type, or else one for any type. */
export function takeSlot(free: Map<string | undefined, number>, type: string): void {
  const taken = (free.get(type) ?? 0) > 0 ? type : undefined;
  free.set(taken, (free.get(taken) ?? 0) - 1);
}
