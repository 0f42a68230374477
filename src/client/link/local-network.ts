import { localNetworkAdvice } from '../../core/connect-errors.ts';
import { codeOf } from '../../core/errors.ts';

/** An ending for the message of a failed connection. Empty unless macOS may be its cause. */
export const localNetworkHint = (error: unknown): string =>
  codeOf(error) === 'EHOSTUNREACH' && process.platform === 'darwin' ? `; ${localNetworkAdvice}` : '';
