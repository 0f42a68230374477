import type { Context } from '../cli/context.ts';
import { CliError } from '../cli/errors.ts';
import { CliHttp } from '../cli/http.ts';
import { usualTimeoutMs } from '../cli/settings.ts';
import { localUrl } from './addresses.ts';
import { nodeSettings } from './config.ts';
import { readNodeToml } from './start-daemon.ts';
import { readTls } from './tls.ts';

/**
 * The client port of the node in a data directory, for probes. A probe has no token, so any certificate is accepted.
 * Returns undefined if the node's settings can't be read, as before its join.
 */
export async function ownPort(dataDir: string, { env, interrupt }: Context): Promise<{ url: string; http: CliHttp } | undefined> {
  try {
    const settings = nodeSettings({ file: await readNodeToml(dataDir), env, flags: {} });
    const url = localUrl(settings, settings.httpPort);
    const own = settings.httpTls?.clientCa === undefined ? undefined : await readTls(dataDir, settings);
    const tls = { cert: own?.cert.toString(), key: own?.key.toString(), rejectUnauthorized: false } as const;
    return { url, http: new CliHttp({ endpoints: [url], tls, timeoutMs: usualTimeoutMs, signal: interrupt }) };
  } catch (error) {
    if (error instanceof CliError) return undefined;
    throw error;
  }
}
