// The values that an agent publishes about itself by gossip (docs/guide/agents.md#publish-values).

export type AgentValues = Readonly<Record<string, string>>;
/** Null or an empty text removes a value. */
export type ValueChanges = Readonly<Record<string, string | null>>;

export const valueLimits = {
  perAgent: 16,
  /** With the longest id of an agent, it fills a key of the gossip. */
  nameLength: 28,
  /** In UTF-8, it fits a value of the gossip. */
  textLength: 128,
  /** For all agents together, including the removed values that the gossip still remembers. */
  total: 50_000,
} as const;

const namePattern = new RegExp(`^[A-Za-z0-9][\\w.-]{0,${valueLimits.nameLength - 1}}$`);

export const isValueName = (name: string): boolean => namePattern.test(name);

/** Describes the first rule that the changes break. Programs without types may pass anything. */
export function flawOfValues(changes: unknown): string | undefined {
  if (typeof changes !== 'object' || changes === null || Array.isArray(changes))
    return "the values must be an object such as { gpu: 'free' }";
  const all = Object.entries(changes);
  if (all.length > 2 * valueLimits.perAgent) return `${all.length} values change at once; the limit is ${2 * valueLimits.perAgent}`;
  for (const [name, text] of all) {
    if (!isValueName(name))
      return `${JSON.stringify(name.slice(0, 64))} can't name a value; use 1 to ${valueLimits.nameLength} letters, digits and ._-, beginning with a letter or digit`;
    if (text !== null && (typeof text !== 'string' || /\p{Cs}/u.test(text)))
      return `the value ${name} must be valid text, or null to remove it`;
    if (text !== null && text.length > valueLimits.textLength)
      return `the value ${name} has ${text.length} characters; the limit is ${valueLimits.textLength}`;
  }
  return undefined;
}
