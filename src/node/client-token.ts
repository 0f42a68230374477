import { createHash, randomBytes } from 'node:crypto';

/** `qt_`, the id and 32 random bytes. Scanners find leaked tokens by the prefix. */
const form = /^qt_([\w.-]{1,128})_[\w-]{43}$/;

/** SHA-256 of a whole token. */
export const hashOf = (token: string): Buffer => createHash('sha256').update(token).digest();

/** Creates a token for clients, and the hash under which the cluster knows it. */
export function createClientToken(
  id: string,
  secret = randomBytes(32).toString('base64url'),
): { readonly token: string; readonly hash: string } {
  const token = `qt_${id}_${secret}`;
  return { token, hash: hashOf(token).toString('hex') };
}

/** Undefined if the text is not a client's token. */
export const tokenIdIn = (text: string): string | undefined => form.exec(text)?.[1];
