import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { canTellOwners, SocketOwners } from '../../../src/api/port/socket-owners.ts';
import { anySignal } from '../../../src/core/abort-signals.ts';
import type { Environment } from '../../../src/core/environment.ts';

/** Time in which a program that can't open a browser says so. One that is the browser goes on running. */
const openMs = 1500;

/** Opens an address that all users may read on the browser's command line. Returns false if no browser starts. */
export function openBrowser(url: string, env: Environment): Promise<boolean> {
  const usual = { darwin: ['open'], win32: ['rundll32', 'url.dll,FileProtocolHandler'] };
  const { platform } = process;
  const [program = 'xdg-open', ...args] = env['BROWSER']
    ? [env['BROWSER']]
    : platform === 'darwin' || platform === 'win32'
      ? usual[platform]
      : [];
  return new Promise((resolve) => {
    const child = spawn(program, [...args, url], { stdio: 'ignore', detached: true });
    const timer = setTimeout(() => end(true), openMs);
    const end = (isOpen: boolean): void => {
      clearTimeout(timer);
      child.unref();
      resolve(isOpen);
    };
    child.once('error', () => end(false)).once('exit', (code) => end(code === 0));
  });
}

/**
 * Opens an address with a secret. The browser gets a *ticket* in its place: an address on loopback that leads there
 * once, and only for this user. `onStarted` is told whether a browser has started. Returns whether the browser
 * has used the ticket.
 */
export async function openPrivately(
  url: string,
  env: Environment,
  expiry: AbortSignal,
  onStarted?: (hasStarted: boolean) => void,
): Promise<boolean> {
  const path = `/open/${randomBytes(32).toString('base64url')}`;
  const owners = new SocketOwners();
  const used = new AbortController();
  let isValid = true;
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const isAdmitted = request.url === path && (!canTellOwners() || (await owners.isOwn(request.socket)));
    if (!isAdmitted || !isValid) return void response.writeHead(401).end();
    isValid = false;
    response.writeHead(303, { location: url, 'cache-control': 'no-store' }).end(() => used.abort());
  };
  const server = createServer((request, response) => void serve(request, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const address = server.address();
    const ticket = `http://127.0.0.1:${typeof address === 'object' ? address?.port : address}${path}`;
    // Where any user could use the ticket, it is a secret too. Linux gets no file, which a Snap's browser can't read.
    await using folder = canTellOwners() ? undefined : await mkdtempDisposable(join(tmpdir(), 'quorate-ui-'));
    const page = folder && join(folder.path, 'open.html');
    if (page !== undefined) await writeFile(page, `<!doctype html><meta http-equiv="refresh" content="0;url=${ticket}">`);
    const hasStarted = await openBrowser(page ?? ticket, env);
    onStarted?.(hasStarted);
    const ended = anySignal(used.signal, expiry);
    if (hasStarted && !ended.aborted) await once(ended, 'abort');
    return used.signal.aborted;
  } finally {
    server.close().closeAllConnections();
  }
}
