import { readFileSync } from 'node:fs';

let source: string | undefined;

/**
 * The source of the Python client. Its path follows from the package's entry, because the bundle moves this file. It is
 * read once: thousands of readings would take the open files and the threads that the store needs.
 */
export const pythonSdk = (): string => (source ??= readFileSync(new URL('../../sdk/quorate.py', import.meta.resolve('quorate')), 'utf8'));
