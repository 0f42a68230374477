import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isName, type NodeId, nodeId } from '../core/ids.ts';
import type { Logger } from '../core/logger.ts';
import { writeDurably } from '../storage/files.ts';
import type { HostPort } from '../transport/libp2p-settings.ts';
import type { ReachedAddresses } from '../transport/peer-addresses.ts';

/** As many as a cluster may have members. Beyond it the oldest is forgotten. */
const maxAddresses = 1024;

/** The addresses at which this node has reached members, in its file `reached`: a line with id, host and port each. */
export class ReachedFile implements ReachedAddresses {
  readonly #path: string;
  readonly #logger: Logger;
  readonly #addresses = new Map<NodeId, HostPort>();
  #isDue = false;
  /** Resolves when the file is up to date. */
  written = Promise.resolve();

  constructor(dataDir: string, logger: Logger) {
    this.#path = join(dataDir, 'reached');
    this.#logger = logger;
  }

  /** Skips what it can't read: the log has addresses too. */
  async read(): Promise<void> {
    const text = await readFile(this.#path, 'utf8').catch(() => '');
    for (const [, id = '', host = '', port] of text.matchAll(/^(\S+) (\S+) (\d{1,5})$/gm))
      if (isName(id)) this.#addresses.set(nodeId(id), { host, port: Number(port) });
  }

  get(peer: NodeId): HostPort | undefined {
    return this.#addresses.get(peer);
  }

  set(peer: NodeId, address: HostPort): void {
    this.#addresses.set(peer, address);
    for (const oldest of this.#addresses.keys()) if (this.#addresses.size > maxAddresses) this.#addresses.delete(oldest);
    if (!this.#isDue) this.written = this.written.then(() => this.#write());
    this.#isDue = true;
  }

  async #write(): Promise<void> {
    this.#isDue = false;
    const lines = [...this.#addresses].map(([peer, { host, port }]) => `${peer} ${host} ${port}\n`);
    await writeDurably(this.#path, lines.join('')).catch((error: unknown) =>
      this.#logger.warn({ err: error }, `cannot write ${this.#path}`),
    );
  }
}
