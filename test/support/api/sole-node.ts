import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createIdentity, newestStateVersion, type NodeConfig } from '../../../src/index.ts';
import { silentLogger } from '../../../src/core/logger.ts';

/** The configuration of a cluster's only node, with an identity and a data directory of its own. */
export async function soleNode(peerPort: number, onFatal: NodeConfig['onFatal']): Promise<NodeConfig> {
  const { nodeId, privateKeyBytes: privateKey } = await createIdentity();
  const member = { nodeId, name: 'node-1', http: 'http://127.0.0.1:1', peer: `127.0.0.1:${peerPort}` };
  return {
    dataDir: mkdtempSync(join(tmpdir(), 'quorate-node-')),
    genesis: { version: 1, clusterId: 'test', members: [member], stateVersion: newestStateVersion },
    name: 'node-1',
    privateKey,
    peerHost: '127.0.0.1',
    peerPort,
    heartbeatMs: 20,
    electionTimeoutMs: 200,
    snapshotBytes: 2 ** 26,
    logger: silentLogger,
    onFatal,
  };
}
