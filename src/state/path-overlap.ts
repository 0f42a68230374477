// Brackets and braces are wildcards in `lib/[ab].ts`, and part of the name in `app/[id]/page.tsx`. A pattern doesn't
// say which it means, so two patterns overlap if they do in any reading.

/** For each place up to the first wildcard of unknown length: the characters that may stand there. */
type Reading = readonly string[];

/** Wildcards in every reading. Braces are one only around a choice or a range. */
const wildcard = /[*?]|\[[!^\]]|\[\[:|\{(?=.*(?:,|\.\.).*\})/;

/** `plain` is a pattern whose segments each end with a slash. */
export function readingsOf(plain: string): readonly Reading[] {
  const [known = ''] = plain.split(wildcard, 1);
  // A wildcard within brackets leaves them open.
  const closed = known === plain ? known : known.replace(/\[[^\]/]*$/, '');
  const places = closed.match(/\[[^\]/]+\]|[^]/gu) ?? [];
  const name = Array.from(closed);
  return places.length === name.length ? [name] : [name, places.map((place) => (place.length > 2 ? place.slice(1, -1) : place))];
}

export const areOverlapping = (some: readonly Reading[], others: readonly Reading[]): boolean =>
  some.some((one) => others.some((other) => one.every((place, at) => mayMeet(place, other[at] ?? place))));

const mayMeet = (a: string, b: string): boolean => a === b || hasAnyOf(a, b) || hasAnyOf(b, a);

/** Whether a class, such as `a-f0`, has one of the characters that stand in another. Those include its ranges' ends. */
function hasAnyOf(members: string, others: string): boolean {
  const ranges = [...members.matchAll(/(.)-(.)/gu)];
  return Array.from(others).some((each) => members.includes(each) || ranges.some(([, from = '', to = '']) => from <= each && each <= to));
}
