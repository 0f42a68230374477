import { codeOf } from './errors.ts';

/** The connection was refused or never established, so the request was certainly not executed. */
const notConnected: ReadonlySet<string> = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'UND_ERR_CONNECT_TIMEOUT',
]);

/** Reasons to refuse a node's certificate. The request is then never sent. */
const distrust: ReadonlySet<string> = new Set([
  'CERT_HAS_EXPIRED',
  'CERT_NOT_YET_VALID',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'ERR_TLS_CERT_ALTNAME_INVALID',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

/** Whether a request failed because no connection was made. */
export const isUnconnected = (error: unknown): boolean =>
  error instanceof Error && (notConnected.has(codeOf(error)) || isUnconnected(error.cause));

/** Whether a request failed because this client refuses the node's certificate. */
export const isDistrust = (error: unknown): boolean => error instanceof Error && (distrust.has(codeOf(error)) || isDistrust(error.cause));

/** Whether the certificate was refused for its dates, which a wrong clock explains. */
export const isOutOfDate = (error: unknown): boolean =>
  error instanceof Error && (/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(codeOf(error)) || isOutOfDate(error.cause));

/** Whether a server of https wants another certificate of this client. Node.js then sends an alert, or hangs up. */
export const isTurnedAway = (error: unknown): boolean =>
  error instanceof Error && (/^ERR_SSL_.*ALERT/.test(codeOf(error)) || error.message === 'socket hang up' || isTurnedAway(error.cause));

/** From macOS 15 on, a program that lacks this right gets `EHOSTUNREACH` for the machines of its own network. */
export const localNetworkAdvice = 'macOS may be blocking it: allow node in System Settings > Privacy & Security > Local Network';

export const isLoopback = (host: string): boolean => /^(127\.[\d.]+|\[?::1\]?|localhost)$/.test(host);
