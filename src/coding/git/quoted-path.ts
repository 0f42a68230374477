// Git prints a path with unusual bytes in double quotes, with the escapes of C. That form is ASCII, and git reads it
// back, so it also carries names that are not UTF-8.

const escapes: Readonly<Record<string, string>> = { a: '\u0007', b: '\b', t: '\t', n: '\n', v: '\v', f: '\f', r: '\r' };

/** The bytes of a path that git has printed. */
export function unquoted(path: string): Buffer {
  if (!path.startsWith('"')) return Buffer.from(path);
  const characterOf = (_: string, escape: string): string =>
    escape.length === 3 ? String.fromCharCode(Number.parseInt(escape, 8)) : (escapes[escape] ?? escape);
  return Buffer.from(path.slice(1, -1).replaceAll(/\\([0-7]{3}|.)/g, characterOf), 'latin1');
}

/** The same as text. */
export const readablePath = (path: string): string => unquoted(path).toString();
