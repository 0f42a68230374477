// Numbers with units, as people type them (docs/reference/input.md). Each function returns undefined for
// any other text.

const decimal = String.raw`(?:\d+(?:_\d{3})*(?:\.\d+)?|\.\d+)`;
const quantity = new RegExp(`^(${decimal})\\s*([a-z%]*)$`);

/** A number times the factor of its unit, which may be in any letter case. */
function scaled(text: string, factors: ReadonlyMap<string, number>): number | undefined {
  const [, digits, unit = ''] = quantity.exec(text.trim().toLowerCase()) ?? [];
  const factor = factors.get(unit);
  if (digits === undefined || factor === undefined) return undefined;
  const value = Number(digits.replaceAll('_', ''));
  // In binary, 1.005 * 1000 is not 1005.
  return factor === 1 ? value : Number((value * factor).toPrecision(15));
}

/** Makes a table of units from their spellings, which `|` separates. An empty one stands for no unit. */
const units = (factors: Readonly<Record<string, number>>): ReadonlyMap<string, number> =>
  new Map(Object.entries(factors).flatMap(([names, factor]) => names.split('|').map((name) => [name, factor] as const)));

const counts = units({ '': 1, k: 1e3, m: 1e6, g: 1e9 });
const sizes = units({ '|b': 1, 'k|kb|ki|kib': 2 ** 10, 'm|mb|mi|mib': 2 ** 20, 'g|gb|gi|gib': 2 ** 30 });
const shares = units({ '': 1, '%': 0.01 });
const percents = units({ '|%': 1 });
const times = units({
  'ms|msec|millisecond|milliseconds': 1,
  's|sec|secs|second|seconds': 1000,
  'm|min|mins|minute|minutes': 60_000,
  'h|hr|hrs|hour|hours': 3_600_000,
  'd|day|days': 86_400_000,
  'w|wk|week|weeks': 604_800_000,
});

/** Reads `0.5`, `10_000`, `10k` or `5M`. */
export const quantityIn = (text: string): number | undefined => scaled(text, counts);

/** Reads a whole number with the units of `read`. It refuses `1.000`, which may mean one or a thousand. */
export function wholeIn(text: string, read = quantityIn): number | undefined {
  const value = read(text);
  return Number.isInteger(value) && !/\.\d{3}\s*$/.test(text) ? value : undefined;
}

/** Reads `512`, `64MB` or `1.5 GiB`, in powers of 1024. */
export function bytesIn(text: string): number | undefined {
  const bytes = scaled(text, sizes);
  return bytes && Math.round(bytes);
}

/** Reads `0.8` or `80%` as 0.8. */
export const shareIn = (text: string): number | undefined => scaled(text, shares);

/** Reads `80` or `80%` as 80. */
export const percentIn = (text: string): number | undefined => scaled(text, percents);

export const isBareNumber = (text: string): boolean => quantity.exec(text.trim())?.[2] === '';

/** A duration of ISO 8601 without years and months, whose length varies. */
const isoDuration = /^P((?:[\d.]+[WD])*)(?:T((?:[\d.]+[HMS])+))?$/i;

/** Whether a duration may mean minutes or months. */
export const mayBeMonths = (text: string): boolean => /^[\d.]+\s*M$/.test(text.trim());

/** Reads `500ms`, `5 min`, `1h30m`, `PT5M` or a bare number as milliseconds. */
export function millisecondsIn(text: string): number | undefined {
  if (isBareNumber(text)) return quantityIn(text);
  if (mayBeMonths(text)) return undefined;
  const parts = text
    .trim()
    .replace(isoDuration, '$1$2')
    .split(/(?<=[a-z])\s*(?=\d)/i);
  const ms = parts.reduce((sum, part) => sum + (scaled(part, times) ?? Number.NaN), 0);
  return Number.isNaN(ms) ? undefined : ms;
}

/** Reads a duration as seconds, as which a bare number counts. */
export function secondsIn(text: string): number | undefined {
  const ms = millisecondsIn(isBareNumber(text) ? `${text}s` : text);
  return ms && ms / 1000;
}

/** Reads `true`, `yes`, `on`, `1` and their opposites. */
export const truthIn = (text: string): boolean | undefined =>
  /^(true|yes|on|1)$/i.test(text.trim()) ? true : /^(false|no|off|0)$/i.test(text.trim()) ? false : undefined;
