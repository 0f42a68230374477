import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isName, type NodeId, nodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import { LatestFile } from '../../storage/files.ts';
import type { Reached, ReachedAddresses } from '../../transport/peer-addresses.ts';

/** As many as a cluster may have members. Further ones aren't kept, so that a liar's nodes displace none. */
const maxAddresses = 1024;

/**
 * The addresses at which this node has reached members, in its file `reached`: lines with id, host and port, for each
 * member the first address and then the last.
 */
export class ReachedFile implements ReachedAddresses {
  readonly #path: string;
  readonly #file: LatestFile;
  readonly #addresses = new Map<NodeId, Reached>();

  constructor(dataDir: string, logger: Logger) {
    this.#path = join(dataDir, 'reached');
    this.#file = new LatestFile(this.#path, (error) => logger.warn({ err: error }, `cannot write ${this.#path}`));
  }

  /** Resolves when the file is up to date. */
  get written(): Promise<void> {
    return this.#file.written;
  }

  /** Skips what it can't read: the log has addresses too. */
  async read(): Promise<void> {
    const text = await readFile(this.#path, 'utf8').catch(() => '');
    for (const [, id = '', host = '', port] of text.matchAll(/^(\S+) (\S+) (\d{1,5})$/gm)) {
      const last = { host, port: Number(port) };
      if (isName(id)) this.#addresses.set(nodeId(id), { first: this.get(nodeId(id))?.first ?? last, last });
    }
  }

  get(peer: NodeId): Reached | undefined {
    return this.#addresses.get(peer);
  }

  set(peer: NodeId, reached: Reached): void {
    if (this.#addresses.size >= maxAddresses && !this.#addresses.has(peer)) return;
    this.#addresses.set(peer, reached);
    this.#writeSoon();
  }

  delete(peer: NodeId): void {
    if (this.#addresses.delete(peer)) this.#writeSoon();
  }

  #writeSoon(): void {
    this.#file.write(() =>
      [...this.#addresses]
        .flatMap(([peer, { first, last }]) => [first, last].map(({ host, port }) => `${peer} ${host} ${port}\n`))
        .join(''),
    );
  }
}
