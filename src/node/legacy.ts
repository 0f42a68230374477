import type { NodeConfig } from './node-config.ts';

/** A node ticks five times in a heartbeat, and its peers take an advert of links for stale after a second. */
const maxHeartbeatMs = 2000;

/** @deprecated Release 0.1.0 took heartbeats of up to a minute. Such a node starts with the longest one that works. */
export function withUsableHeartbeat<Config extends Pick<NodeConfig, 'heartbeatMs' | 'logger'>>(config: Config): Config {
  const { heartbeatMs, logger } = config;
  if (heartbeatMs <= maxHeartbeatMs) return config;
  logger.warn({ heartbeatMs }, 'the heartbeat is too long to notice lost links, so this node uses 2s; set heartbeat to 2s or less');
  return { ...config, heartbeatMs: maxHeartbeatMs };
}
