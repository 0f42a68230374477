import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../src/core/errors.ts';
import { usageError } from './errors.ts';
import { readSettings, readSettingsSync } from './user-file.ts';

/** File with the first administrator's token, beside the genesis. */
export const adminTokenFile = 'admin.token';

/** File in a node's data directory. Its readers can act as the node's operator, for example cast its ballots. */
const fileName = 'operator.token';
/** `qo_` and 32 random bytes. Any other file is replaced. */
const form = /^qo_[\w-]{43}$/;

/** Returns the operator token of a node. The first start creates it, durably, before the client port opens. */
export async function operatorToken(dataDir: string): Promise<string> {
  const path = join(dataDir, fileName);
  const known = await readSettings(path).catch(() => '');
  if (form.test(known.trim())) return known.trim();
  const token = `qo_${randomBytes(32).toString('base64url')}`;
  // Imported here because client commands, which only read tokens, shouldn't load a whole node.
  const { writeDurably } = await import('../../src/index.ts');
  await writeDurably(path, `${token}\n`);
  return token;
}

/** File in which a running node says where its client port is. Any voter can change the address in the log. */
export const urlFile = 'operator.url';

/** File beside it with the certificate of the node's authority, if the node has one. */
export const trustFile = 'operator-ca.pem';

/** @throws CliError if the node has not written it. */
export function urlIn(dataDir: string): string {
  try {
    return readSettingsSync(join(dataDir, urlFile)).trim();
  } catch (error) {
    throw usageError(`the node's address can't be read: ${messageOf(error)}`, 'give its URL with --endpoints, and no name of a member');
  }
}

export function trustIn(dataDir: string): string | undefined {
  const path = join(dataDir, trustFile);
  return existsSync(path) ? path : undefined;
}

/** True if a connection to this URL passes no network. */
export function isOfThisMachine(url: string): boolean {
  const host = URL.canParse(url) ? new URL(url).hostname.replaceAll(/[[\]]/g, '') : '';
  return /^127(\.\d+){3}$/.test(host) || Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === host));
}

/** Reads the token from a data directory. @throws CliError if it can't be read. */
export const tokenIn = (dataDir: string): string => readToken(join(dataDir, fileName));

/** The token of a client, an operator or a join. Errors end up in logs, so they must not repeat one. */
const tokenLike = /\b(q[to]_|qrt1\.)[\w.-]{43}/;
const ofNode = 'name the data directory of a node that has been started, as its user; nodes of `dev up` need no token';

/** @throws CliError if the file can't be read. */
export function readToken(path: string, next = ofNode): string {
  try {
    return readSettingsSync(path).trim();
  } catch (error) {
    if (tokenLike.test(path))
      throw usageError("the token's file can't be read, and its name looks like a token", 'name a file that contains the token');
    throw usageError(`the token ${path} can't be read: ${messageOf(error)}`, next);
  }
}
