import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { codeOf } from '../../core/errors.ts';

// Blocks of ten ports, below those that Linux and macOS give to outgoing connections.
const firstPort = 20_000;
const blockSize = 10;
const blocks = 1200;

const leased = new Set<number>();

/** Runs `use` with a free port. No other task of this process gets that port or the next nine meanwhile. */
export async function withPort<Value>(use: (port: number) => Promise<Value>): Promise<Value> {
  for (;;) {
    const port = firstPort + blockSize * randomInt(blocks);
    if (leased.has(port)) continue;
    leased.add(port);
    try {
      if (!(await isInUse(port))) return await use(port);
    } finally {
      leased.delete(port);
    }
  }
}

const isInUse = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer().once('error', (error) => resolve(codeOf(error) === 'EADDRINUSE'));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(false)));
  });
