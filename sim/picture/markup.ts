/** Escapes a text for XML content and quoted attributes. Characters that XML can't represent become U+FFFD. */
export function escape(text: string): string {
  return text
    .replaceAll(/[^\t\n\r\u0020-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/gu, '\uFFFD')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;')
    .replaceAll("'", '&#39;');
}

/** A number with at most two decimals, the same on every machine. */
export const short = (value: number): string => String(Math.round(value * 100) / 100);

type Attributes = Readonly<Record<string, string | number>>;

/** Formats an element. Its content must be markup. */
export function element(name: string, attributes: Attributes, content = ''): string {
  const written = Object.entries(attributes)
    .map(([key, value]) => ` ${key}="${typeof value === 'number' ? short(value) : escape(value)}"`)
    .join('');
  return content === '' ? `<${name}${written}/>` : `<${name}${written}>${content}</${name}>`;
}

export const text = (x: number, y: number, style: string, words: string, more: Attributes = {}): string =>
  element('text', { x, y, class: style, ...more }, escape(words));

/** The tooltip of an element. */
export const hint = (words: string): string => element('title', {}, escape(words));

/** Approximate width of a text at 12 pixels. */
export const widthOf = (words: string): number => words.length * 6.6;

/** Formats a time in seconds: `12.345 s`. */
export const seconds = (us: number): string => `${(us / 1_000_000).toFixed(3)} s`;

/** A name that fits before a lane. */
export const shortName = (name: string): string => (name.length > 18 ? `${name.slice(0, 10)}…${name.slice(-7)}` : name);

/** Room for these names before their lanes. */
export const gutterOf = (names: readonly string[]): number => 22 + Math.max(30, ...names.map((name) => widthOf(shortName(name)) * 1.15));

/** A picture for a page that has the style sheets. `label` says what it shows, for screen readers. */
export const picture = (width: number, height: number, label: string, content: string): string =>
  element('svg', { viewBox: `0 0 ${short(width)} ${short(height)}`, width, height, role: 'img', 'aria-label': label }, content);
