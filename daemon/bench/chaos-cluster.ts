import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DevCluster, type UpOptions } from '../dev/dev-cluster.ts';
import { freeRange } from '../node/addresses.ts';
import { admitOwnClients } from './open-nodes.ts';

interface ClusterPlan extends Partial<UpOptions> {
  readonly executable: string;
  readonly interrupt: AbortSignal;
  readonly nodes: number;
  /** Creates the cluster's files with these flags of `cluster init`. By default they are those of `dev up`. */
  readonly found?: ((directory: string, flags: readonly string[]) => Promise<void>) | undefined;
}

/**
 * Runs a job on a new cluster on loopback, and removes it. Keeps its files, and returns their directory, if the job
 * finds violations. Also keeps them if the job fails or a node doesn't start.
 */
export async function withChaosCluster<Figures extends { readonly violations: readonly string[] }>(
  { executable, interrupt, found, ...plan }: ClusterPlan,
  run: (cluster: DevCluster, endpoints: readonly string[]) => Promise<Figures>,
): Promise<Figures & { readonly directory: string | null }> {
  admitOwnClients();
  const directory = await mkdtemp(join(tmpdir(), 'quorate-chaos-'));
  const cluster = new DevCluster(directory, executable, interrupt);
  let isKept = false;
  try {
    const { nodes } = plan;
    const httpPort = await freeRange(2 * nodes);
    const peerPort = httpPort + nodes;
    await found?.(directory, ['--dir', directory, '--nodes', `${nodes}`, '--http-port', `${httpPort}`, '--peer-port', `${peerPort}`]);
    // From here on, the logs of the nodes have the details of a failure.
    isKept = true;
    await cluster.up({ guardMembership: undefined, startFlags: [], ...plan, httpPort, peerPort, detach: false });
    const endpoints = Array.from({ length: nodes }, (_, i) => `http://127.0.0.1:${httpPort + i}`);
    const figures = await run(cluster, endpoints);
    isKept = figures.violations.length > 0;
    return { ...figures, directory: isKept ? directory : null };
  } finally {
    await cluster.down();
    if (!isKept || interrupt.aborted) await rm(directory, { recursive: true, force: true });
  }
}
