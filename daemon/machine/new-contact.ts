import { randomBytes } from 'node:crypto';
import { signedVotersIn } from '../../src/client/link/signed-voters.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { ApiError, CliHttp } from '../cli/http.ts';
import { checkedEndpoint, usualTimeoutMs } from '../cli/settings.ts';
import { readSettings } from '../cli/user-file.ts';
import { clusterFiles } from './home.ts';

/**
 * The first of these comma-separated addresses at which a member of this machine's cluster answers. Only that cluster's
 * authority is trusted, and no token is sent.
 *
 * @throws CliError if there is none.
 */
export async function memberAmong(addresses: string, { env, interrupt }: Context): Promise<string> {
  const tls = { ca: await readSettings(clusterFiles(env).ca) };
  const failures: string[] = [];
  for (const address of addresses.split(',')) {
    const url = checkedEndpoint(`https://${address.trim().replace(/^https?:\/\//, '')}`, '--endpoints');
    const query = { nonce: randomBytes(16).toString('hex') };
    try {
      const http = new CliHttp({ endpoints: [url], tls, timeoutMs: usualTimeoutMs, signal: interrupt });
      const list = signedVotersIn(await http.request('GET', '/v1/members/roster', { query }), query.nonce);
      if (list?.members.includes(list.by) === true) return url;
      failures.push(`the node at ${url} has left the cluster`);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      failures.push(error.message);
    }
  }
  throw new CliError(
    exitCodes.unavailable,
    `no member of this machine's cluster answers: ${failures.join('; ')}`,
    'name a URL that `quorate machine list` shows on another machine; to change to another cluster, run `quorate leave --force`',
  );
}
