import { createHmac, timingSafeEqual } from 'node:crypto';

// A handle is a text with a MAC: the client keeps the state, and every node that has the key can trust it. It gives no
// rights. Those come from the token of each request.

const macOf = (key: Uint8Array, purpose: string, text: string): string =>
  createHmac('sha256', key).update(`mcp ${purpose} ${text}`).digest().subarray(0, 12).toString('base64url');

export const handleOf = (key: Uint8Array, purpose: 'me' | 'task', text: string): string => `${text}.${macOf(key, purpose, text)}`;

/** The text in a handle; undefined unless it was made with this key for this purpose. */
export function textInHandle(key: Uint8Array, purpose: 'me' | 'task', handle: string): string | undefined {
  const text = handle.slice(0, Math.max(0, handle.lastIndexOf('.')));
  const given = Buffer.from(handle);
  const right = Buffer.from(handleOf(key, purpose, text));
  return given.length === right.length && timingSafeEqual(given, right) ? text : undefined;
}
