import { hash, randomBytes } from 'node:crypto';

/** SHA-256 of a whole token. */
export const hashOf = (token: string): Buffer => hash('sha256', token, 'buffer');

/** Creates a token for clients, and the hash under which the cluster knows it. */
export function createClientToken(
  id: string,
  secret = randomBytes(32).toString('base64url'),
): { readonly token: string; readonly hash: string } {
  const token = `qt_${id}_${secret}`;
  return { token, hash: hashOf(token).toString('hex') };
}
