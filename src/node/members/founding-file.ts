import { join } from 'node:path';
import { readIfThere, writeDurably } from '../../storage/files.ts';
import { foundingConfiguration, type Genesis, guardsMembership } from './genesis.ts';
import { pinOf } from './join-token.ts';

/**
 * Notes in the file `founding` which founders and guard the genesis has. With others, the node would refuse true
 * members or lead alone. A node without a log notes them again, because nothing rests on them yet.
 *
 * @throws Error if they have changed.
 */
export async function keepFounding(dataDir: string, genesis: Genesis, hasLog: boolean): Promise<void> {
  const path = join(dataDir, 'founding');
  const { voters, learners } = foundingConfiguration(genesis);
  const cluster = `${pinOf(genesis.clusterId)} `;
  const text = `${cluster}${pinOf([voters.toSorted(), learners.toSorted(), guardsMembership(genesis)])}\n`;
  const noted = await readIfThere(path);
  if (noted === text) return;
  // A recovery gives the directory to a new cluster.
  if (hasLog && noted?.startsWith(cluster) === true)
    throw new Error(
      `the genesis of cluster ${genesis.clusterId} has other members or votes than at this node's first start: restore it from another node; if it is the same there, delete ${path}`,
    );
  await writeDurably(path, text);
}
