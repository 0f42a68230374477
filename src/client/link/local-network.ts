import { codeOf } from '../../core/errors.ts';
import { localNetworkAdvice } from '../../core/hosts.ts';

/** An ending for the message of a failed connection. Empty unless macOS may be its cause. */
export const localNetworkHint = (error: unknown): string =>
  codeOf(error) === 'EHOSTUNREACH' && process.platform === 'darwin' ? `; ${localNetworkAdvice}` : '';
