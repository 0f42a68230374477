import { once } from 'node:events';
import { messageOf } from '../../src/core/errors.ts';
import { port as portOf } from './arguments.ts';
import { CliError, exitCodes } from './errors.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** For commander: `port` on loopback, `host:port`, or `:port` on all addresses. */
export function address(text: string): Address {
  const at = text.lastIndexOf(':');
  const host = at < 0 ? '127.0.0.1' : text.slice(0, at).replace(/^\[(.*)\]$/, '$1') || '0.0.0.0';
  return { host, port: portOf(text.slice(at + 1)) };
}

/** Serves `/metrics` while a job runs, if there is an address. @throws CliError if it can't be opened. */
export async function withMetricsPort(at: Address | undefined, metrics: () => Promise<string>, job: () => Promise<void>): Promise<void> {
  if (at === undefined) return await job();
  const server = process.getBuiltinModule('node:http').createServer(({ url }, response) => {
    if (url?.split('?')[0] !== '/metrics') response.writeHead(404).end('only /metrics is here\n');
    else void metrics().then((text) => response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4' }).end(text));
  });
  server.maxConnections = 64;
  await once(server.listen(at.port, at.host), 'listening').catch((error: unknown) => {
    throw new CliError(exitCodes.error, `the port for metrics can't be opened: ${messageOf(error)}`, 'choose another with --listen');
  });
  return await job().finally(() => server.close().closeAllConnections());
}
