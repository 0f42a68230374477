/** JSON with sorted fields, so that equal values give equal text. Digests and `apply` depend on this exact text. */
export function canonical(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonical).join(',')}]`;
  if (typeof value === 'number' && Number.isFinite(value)) return String(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null';
  let fields = '';
  const names = Object.keys(value).filter((name) => Reflect.get(value, name) !== undefined);
  for (const name of names.toSorted()) fields += `${fields && ','}${JSON.stringify(name)}:${canonical(Reflect.get(value, name))}`;
  return `{${fields}}`;
}
