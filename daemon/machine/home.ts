import { rename } from 'node:fs/promises';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import * as z from 'zod';
import { machineKinds } from '../../src/contract/requests/machines.ts';
import type { Environment } from '../../src/core/environment.ts';
import { messageOf } from '../../src/core/errors.ts';
import { withFolderLock } from '../../src/process/folder-lock.ts';
import { readIfThere, syncPath, writeDurably } from '../../src/storage/files.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { makeDirectory, namingFullDisk } from '../cli/files.ts';

// The user's data directory:
//
//   cluster/      this machine's part in a cluster (`clusterFiles`)
//   draft-*/      the same while `up` or `join` writes it
//   keeper/       the process that restarts the others under the service
//   left-*/       the same after `leave`
//   workers/ID/   a detached worker

/** @throws CliError if the environment names no home. */
export function homeIn({ QUORATE_USER_DIR: own = '', XDG_DATA_HOME: data = '', HOME: home = '' }: Environment): string {
  if (own !== '') return resolve(own);
  if (isAbsolute(data)) return join(data, 'quorate');
  if (isAbsolute(home)) return join(home, '.local', 'share', 'quorate');
  throw new CliError(exitCodes.error, 'the directory for data is not known', 'set HOME or XDG_DATA_HOME');
}

export type ClusterFiles = Readonly<Record<'folder' | 'membership' | 'token' | 'ca' | 'genesis' | 'node', string>>;

export function clusterFiles(env: Environment, name = 'cluster'): ClusterFiles {
  const folder = join(homeIn(env), name);
  return {
    folder,
    membership: join(folder, 'membership.json'),
    token: join(folder, 'token'),
    ca: join(folder, 'ca.pem'),
    genesis: join(folder, 'genesis.json'),
    node: join(folder, 'node'),
  };
}

const membershipSchema = z.object({
  name: z.string(),
  kind: z.enum(machineKinds),
  /** The node that has admitted this machine. The first machine has none. */
  via: z.string().optional(),
});
export type Membership = z.infer<typeof membershipSchema>;

/** Undefined if this machine is in no cluster. */
export const readMembership = (env: Environment): Promise<Membership | undefined> =>
  readRecord(clusterFiles(env).membership, membershipSchema);

/** Makes a complete draft this machine's cluster, in one step. */
export async function commitDraft(draft: ClusterFiles, membership: Membership, env: Environment): Promise<void> {
  await writeRecord(draft.membership, membership);
  await rename(draft.folder, clusterFiles(env).folder);
  await syncPath(dirname(draft.folder));
}

/** Runs a job while no other command changes this machine's node or workers. */
export async function inTurn<T>({ env, interrupt }: Context, job: () => Promise<T>): Promise<T> {
  return await namingFullDisk(homeIn(env), async () => {
    await makeDirectory(homeIn(env), 0o700);
    return (await withFolderLock(join(homeIn(env), 'lock'), 'alone', interrupt, job)).value;
  });
}

/** Reads a JSON file of the data directory. @throws CliError if it is damaged. */
export async function readRecord<T>(path: string, schema: z.ZodType<T>): Promise<T | undefined> {
  const text = await readIfThere(path);
  try {
    return text === undefined ? undefined : schema.parse(JSON.parse(text));
  } catch (error) {
    const why = error instanceof z.ZodError ? z.prettifyError(error) : messageOf(error);
    throw new CliError(exitCodes.error, `${path} is not valid: ${why}`, 'correct or restore the file', { cause: error });
  }
}

export const writeRecord = (path: string, value: object): Promise<void> => writeDurably(path, `${JSON.stringify(value, undefined, 2)}\n`);
