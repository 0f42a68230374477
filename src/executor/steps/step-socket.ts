import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { temporaryPrefix } from '../../process/temporary-files.ts';
import { StepLink } from './step-link.ts';

/** The path of a socket has at most 103 bytes on macOS, and 107 on Linux. This leaves room for its last two names. */
const maxParentBytes = 58;
/** A folder without sockets stays for this time, because a new one for each quick task would cost much of its time. */
const lingerMs = 50;

/** The folder of this process's sockets, which only this user can enter. It exists only while commands run. */
class SocketFolder {
  #path: string | undefined;
  #users = 0;
  #linger: NodeJS.Timeout | undefined;

  /** A new path for a socket. Undefined if the folder can't be made. Each call needs a `release`. */
  take(): string | undefined {
    clearTimeout(this.#linger);
    this.#users++;
    // A command may have emptied the folder for temporary files.
    if (this.#path !== undefined && !existsSync(this.#path)) this.#remove();
    this.#path ??= this.#make();
    return this.#path && join(this.#path, randomBytes(6).toString('base64url'));
  }

  release(): void {
    if (--this.#users === 0) this.#linger = setTimeout(this.#remove, lingerMs).unref();
  }

  #make(): string | undefined {
    const parent = resolve(tmpdir());
    try {
      const path = mkdtempSync(join(Buffer.byteLength(parent) <= maxParentBytes ? parent : '/tmp', temporaryPrefix('step')));
      process.once('exit', this.#remove);
      return path;
    } catch {
      return undefined;
    }
  }

  readonly #remove = (): void => {
    process.off('exit', this.#remove);
    try {
      if (this.#path !== undefined) rmSync(this.#path, { recursive: true, force: true });
    } catch {
      // The next worker that starts removes it.
    }
    this.#path = undefined;
  };
}

const folder = new SocketFolder();

/**
 * Runs a command with a socket that only this user can open, and that ends with the command. If no socket can be made,
 * the path is undefined, because a command without steps needs no disk.
 */
export async function withStepSocket<T>(
  serve: (link: StepLink) => Promise<void>,
  run: (path: string | undefined) => Promise<T>,
): Promise<T> {
  const path = folder.take();
  const open = new Set<Socket>();
  const server = createServer((socket) => {
    open.add(socket.once('close', () => open.delete(socket)));
    void serve(new StepLink(socket)).finally(() => socket.destroySoon());
  });
  // A connection that can't be accepted fails at its other end.
  server.on('error', () => {});
  try {
    if (path === undefined) return await run(undefined);
    const [listening] = await Promise.allSettled([once(server.listen(path), 'listening')]);
    return await run(listening.status === 'fulfilled' ? path : undefined);
  } finally {
    server.close();
    for (const socket of open) socket.destroy();
    folder.release();
  }
}
