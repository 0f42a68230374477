declare const brand: unique symbol;

/**
 * A SHA-256 hash as 64 lower-case hexadecimal digits, so that it compares with `===` and can be a map's key. On the
 * wire it is 32 bytes.
 */
export type Digest = string & { readonly [brand]: 'Digest' };

const pattern = /^[0-9a-f]{64}$/;

export const isDigest = (value: unknown): value is Digest => typeof value === 'string' && pattern.test(value);

// The only casts to `Digest`.

/** The digest that these 32 bytes are. */
export const digestOf = (bytes: Uint8Array): Digest => bytes.toHex() as Digest;

/** @throws RangeError if the text is not 64 lower-case hexadecimal digits. */
export function digest(text: string): Digest {
  if (!pattern.test(text)) throw new RangeError(`not a digest: ${JSON.stringify(text.slice(0, 70))}`);
  return text as Digest;
}
