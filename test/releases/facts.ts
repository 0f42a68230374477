/**
 * One thing that a program may rely on, such as `['command kv put', '--ttl VALUE']`. Facts are so small that a
 * compatible change only adds some.
 */
export type Fact = readonly [subject: string, offer: string];

/** The second parts of pairs by their first part, all sorted. */
function grouped(pairs: readonly (readonly string[])[]): readonly (readonly [string, readonly string[]])[] {
  const groups = new Map<string, Set<string>>();
  for (const [key = '', value = ''] of pairs) groups.set(key, (groups.get(key) ?? new Set<string>()).add(value));
  return [...groups].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([key, values]) => [key, [...values].toSorted()]);
}

/** `.id: string` has the field `.id: ` and the form `string`. An offer without a colon has no form. */
const fieldAndForm = (offer: string): readonly string[] => offer.split(/(?<=^[^:]*: )/);

/** One line for each subject, such as `route /v1/kv/{} PUT 200 = .index: integer|required; .key: required|string`. */
export function textOf(facts: readonly Fact[]): string {
  const listOf = (offers: readonly string[]) => grouped(offers.map(fieldAndForm)).map(([field, forms]) => field + forms.join('|'));
  return grouped(facts)
    .map(([subject, offers]) => `${subject} = ${listOf(offers).join('; ')}\n`)
    .join('');
}

export const factsIn = (text: string): readonly Fact[] =>
  [...text.matchAll(/^(.+?) = (.+)$/gm)].flatMap(([, subject = '', list = '']) =>
    list
      .split('; ')
      .map(fieldAndForm)
      .flatMap(([field = '', forms = '']) => forms.split('|').map((form): Fact => [subject, field + form])),
  );

/** Those of the facts that `others` lacks. */
export function missing(facts: readonly Fact[], others: readonly Fact[]): readonly Fact[] {
  const known = new Set(others.map((fact) => fact.join('\n')));
  return facts.filter((fact) => !known.has(fact.join('\n')));
}
