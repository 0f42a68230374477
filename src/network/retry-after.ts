/**
 * The pause that a header `Retry-After` asks for, in seconds or by a date (RFC 9110 §10.2.3). It is undefined for any
 * other text, and negative for a date before `nowMs`.
 */
export function retryAfterMsIn(header: string, nowMs: number): number | undefined {
  const ms = /^-?[\d.]+$/.test(header) ? 1000 * Number(header) : Date.parse(header) - nowMs;
  return Number.isFinite(ms) ? ms : undefined;
}
