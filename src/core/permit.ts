/**
 * The permit to restart a node: one at a time in the whole cluster. It is a plain key that is changed by
 * compare-and-set, because every release knows such commands.
 */
export interface Permit {
  /** The node's name. */
  readonly node: string;
  /** Its end, in milliseconds since 1970. */
  readonly untilMs: number;
  /** The newest state version that the node knew when it got the permit; 0 if it was down. */
  readonly knows?: number;
}

/** Only administrators write keys that begin with this. */
export const upgradeKeys = 'quorate/upgrade/';
export const permitKey = `${upgradeKeys}permit`;
export const permitMs = 10 * 60_000;

/** A later end was written by a wrong clock, and must not hold up autopilot. */
const maxAheadMs = 3_600_000;

/** The fields of a key's value; none if it is no JSON object. */
export function fieldsIn(value: string | undefined): Readonly<Record<string, unknown>> {
  try {
    return { ...JSON.parse(value ?? '{}') };
  } catch {
    return {};
  }
}

/** The permit that is out at this time, given the value of `permitKey`. */
export function permitIn(value: string | undefined, unixMs: number): Permit | undefined {
  if (value === undefined) return undefined;
  const { node, untilMs, knows } = fieldsIn(value);
  if (typeof node !== 'string' || typeof untilMs !== 'number' || untilMs <= unixMs || untilMs > unixMs + maxAheadMs) return undefined;
  return { node, untilMs, ...(typeof knows === 'number' ? { knows } : {}) };
}

/** The same from the keys of a state. */
export const permitOf = (keys: { get(key: string): { readonly value: string } | undefined }, unixMs: number): Permit | undefined =>
  permitIn(keys.get(permitKey)?.value, unixMs);

/** The key in which `upgrade next` notes how far it has come. */
export const roundKey = `${upgradeKeys}round`;
/** The permit and the round need no room, because a cluster that is full is restarted to get more. */
export const needsNoRoom = (key: string): boolean => key === permitKey || key === roundKey;
/** A round without a step for this long is over. */
export const roundMs = 24 * 3_600_000;

/** The ids of the nodes that have the new release in the round that is under way, given the value of `roundKey`. */
export function upgradedIn(value: string | undefined, stateVersion: number, unixMs: number): readonly string[] | undefined {
  const { version, atMs, upgraded } = fieldsIn(value);
  if (version !== stateVersion || typeof atMs !== 'number' || unixMs >= atMs + roundMs || !Array.isArray(upgraded)) return undefined;
  return upgraded.filter((node) => typeof node === 'string');
}
