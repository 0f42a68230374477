import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { temporaryPrefix } from '../process/temporary-files.ts';
import { StepLink } from './step-link.ts';

/** The path of a socket has at most 103 bytes on macOS, and 107 on Linux. This leaves room for its last two names. */
const maxParentBytes = 60;

/**
 * Runs a command with a socket that only this user can open, and that ends with the command. If no socket can be made,
 * the path is undefined, because a command without steps needs no disk.
 */
export async function withStepSocket<T>(
  serve: (link: StepLink) => Promise<void>,
  run: (path: string | undefined) => Promise<T>,
): Promise<T> {
  const parent = resolve(tmpdir());
  const folder = await mkdtemp(join(Buffer.byteLength(parent) <= maxParentBytes ? parent : '/tmp', temporaryPrefix('step'))).catch(
    () => undefined,
  );
  if (folder === undefined) return await run(undefined);
  const path = join(folder, 'socket');
  const open = new Set<Socket>();
  const server = createServer((socket) => {
    open.add(socket.once('close', () => open.delete(socket)));
    void serve(new StepLink(socket)).finally(() => socket.destroySoon());
  });
  // A connection that can't be accepted fails at its other end.
  server.on('error', () => {});
  try {
    const [listening] = await Promise.allSettled([once(server.listen(path), 'listening')]);
    return await run(listening.status === 'fulfilled' ? path : undefined);
  } finally {
    server.close();
    for (const socket of open) socket.destroy();
    await rm(folder, { recursive: true, force: true }).catch(() => {});
  }
}
