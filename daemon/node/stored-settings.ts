import type { Logger } from '../../src/index.ts';
import type { NodeKey } from './keys.ts';

// A node.toml lies in the data directory, so the file that release 0.1.0 wrote must still start its node.

/** The names that keys have in such a file. No flag or variable has them. */
export const storedKeys: ReadonlyMap<string, NodeKey> = new Map([
  ['heartbeat-ms', 'heartbeat'],
  ['election-timeout-ms', 'election-timeout'],
  ['gossip-ttl', 'gossip-hops'],
  ['gossip-flush-ms', 'gossip-flush'],
]);

/** The defaults of a node that `dev up` starts, because such a file has no `toy`. */
export const devDefaults = { toy: true } as const;

/** A node ticks five times in a heartbeat, and its peers take an advert of links for stale after a second. */
const maxHeartbeatMs = 2000;

/** Such a file may have a heartbeat of up to a minute. Its node starts with the longest one that works. */
export function withUsableHeartbeat<Settings extends { readonly heartbeatMs: number }>(settings: Settings, logger: Logger): Settings {
  const { heartbeatMs } = settings;
  if (heartbeatMs <= maxHeartbeatMs) return settings;
  logger.warn({ heartbeatMs }, 'the heartbeat is too long to notice lost links, so this node uses 2s; set heartbeat to 2s or less');
  return { ...settings, heartbeatMs: maxHeartbeatMs };
}
