import { createHash, randomUUID } from 'node:crypto';
import { existsSync, linkSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import type { Environment } from '../core/environment.ts';

/** The lasting identity of a machine. The host's name won't do, because a Mac takes it from the network. */
export interface MachineIdentity {
  /** Undefined if no identity can be stored. */
  readonly id?: string | undefined;
  /** The host's name when the identity was stored. */
  readonly name: string;
}

const storedSchema = z.object({ id: z.string(), name: z.string() });

/** Reads the identity from the user's state folder, and stores it at the first call. Never throws. */
export function thisMachine({ XDG_STATE_HOME: state, HOME: home }: Environment): MachineIdentity {
  const folder = state || (home && join(home, '.local', 'state'));
  if (folder === undefined || folder === '') return { name: hostname() };
  try {
    const file = join(folder, 'quorate', `machine${systemSuffix()}.json`);
    if (!existsSync(file)) store(file);
    return storedSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch {
    return { name: hostname() };
  }
}

/** Release 1.1.0 recorded only the host's name. */
export const isSameMachine = (recorded: MachineIdentity, own: MachineIdentity): boolean =>
  recorded.id === undefined || own.id === undefined ? [own.name, hostname()].includes(recorded.name) : recorded.id === own.id;

/** Tells apart Linux machines that share a home folder. machine-id(5) asks programs to use only a hash of it. */
function systemSuffix(): string {
  const file = '/etc/machine-id';
  return existsSync(file) ? `-${createHash('sha256').update('quorate').update(readFileSync(file)).digest('hex').slice(0, 12)}` : '';
}

/** A link never replaces a file, so workers that start together agree on the first identity. */
function store(file: string): void {
  const id = randomUUID();
  const draft = `${file}.${id}`;
  mkdirSync(dirname(file), { recursive: true });
  try {
    writeFileSync(draft, `${JSON.stringify({ id, name: hostname() })}\n`, { flush: true });
    linkSync(draft, file);
  } catch (error) {
    if (!existsSync(file)) throw error;
  } finally {
    rmSync(draft, { force: true });
  }
}
