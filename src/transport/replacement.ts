import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { type Connection, openTimeoutMs } from './libp2p-settings.ts';
import type { HostPort } from './member.ts';

type Closable = Pick<Connection, 'status' | 'abort'>;

/** A link that is up, although nothing of its peer arrives. */
interface SilentLink<Fresh extends Closable> {
  readonly connections: readonly Closable[];
  /** True once a frame has arrived again. */
  readonly isHeard: () => boolean;
  readonly readsFrom: (connection: Fresh) => boolean;
  /** Resolves if the network reaches the peer. */
  readonly knock: () => Promise<void>;
  readonly dial: () => Promise<Fresh>;
  /** Resolves when a working connection would have brought a frame. */
  readonly listen: () => Promise<void>;
}

/**
 * Replaces the connections of a silent link, unless they work again as soon as the network does. They mostly do after
 * a short split. Handshakes with all lost peers at once would then stall the nodes, and make working links look silent.
 *
 * @throws Error if the peer can't be reached.
 */
export async function replaceSilent<Fresh extends Closable>(link: SilentLink<Fresh>): Promise<void> {
  // The peer may have replaced them first. Its link and this one then go on over any new connection.
  const isReplaced = (): boolean => link.connections.every(({ status }) => status !== 'open');
  await link.knock();
  await link.listen();
  if (link.isHeard() || isReplaced()) return;
  const fresh = await link.dial();
  await link.listen();
  if (isReplaced()) return;
  // A peer whose link is down opens its stream on the fresh one. Frames from there say nothing about the old one.
  if (link.isHeard() && !link.readsFrom(fresh)) fresh.abort(new Error('the previous connection works again'));
  else for (const old of link.connections) old.abort(new Error('replaced by a fresh connection'));
}

/** Opens a TCP connection and closes it, which costs neither side a handshake of TLS. */
export async function knockAt({ host, port }: HostPort): Promise<void> {
  const socket = connect({ host, port }).unref();
  await once(socket, 'connect', { signal: AbortSignal.timeout(openTimeoutMs) }).finally(() => socket.destroy());
}

/** A peer sends something in each heartbeat, by default 100 ms, and its timer may be late. */
const lastChanceMs = 150;

export async function lastChance(): Promise<void> {
  await setTimeout(lastChanceMs);
  // After a stall, timers run before the sockets are read.
  await setImmediate();
}
