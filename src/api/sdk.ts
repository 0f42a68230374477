import { readFile } from 'node:fs/promises';

/** The source of the Python client. Its path follows from the package's entry, because the bundle moves this file. */
export const pythonSdk = (): Promise<string> => readFile(new URL('../../../sdk/quorate.py', import.meta.resolve('quorate')), 'utf8');
