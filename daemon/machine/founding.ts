import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Genesis, newestStateVersion, writeDurably } from '../../src/index.ts';
import { isThere } from '../../src/storage/files.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { fillDirectory, makeDirectory } from '../cli/files.ts';
import { advertisedAddresses } from '../node/addresses.ts';
import { authorityFile, caFile, newAuthorityFiles } from '../node/authority-files.ts';
import { settingsOf } from '../node/config.ts';
import { markUnused } from '../node/founding-files.ts';
import { createKey, privateMode, withChecksum } from '../node/genesis.ts';
import { nodeToml } from '../node/keys.ts';
import { clusterOf } from '../node/new-cluster.ts';
import { takeOverDev } from './from-dev.ts';
import { clusterFiles, commitDraft, type Membership, writeRecord } from './home.ts';
import { choosePorts, defaultMachineName, machineKeys, type NodeChoices } from './node-plan.ts';

export interface FoundingChoices extends NodeChoices {
  readonly guardMembership?: boolean;
}

/**
 * Makes this machine the only member of a new cluster, which is empty or has the data of the cluster in `devFolder`.
 * The cluster has no token yet, so the node's operator may create the first.
 */
export async function foundOwnCluster(choices: FoundingChoices, devFolder: string | undefined, context: Context): Promise<Membership> {
  const { folder } = clusterFiles(context.env);
  if (await isThere(folder))
    throw new CliError(
      exitCodes.conflict,
      `${folder} was not made by \`quorate up\``,
      'move it away; `quorate up --from-dev DIR` takes over a snapshot that was restored to DIR',
    );
  const { name = defaultMachineName(), guardMembership = false } = choices;
  const keys = machineKeys(name, await choosePorts(choices));
  const draft = clusterFiles(context.env, 'draft-up');
  await rm(draft.folder, { recursive: true, force: true });
  await fillDirectory(draft.folder, privateMode, async () => {
    await makeDirectory(draft.node, privateMode);
    const nodeId = await createKey(join(draft.node, 'key'));
    const founder = { nodeId, name, ...advertisedAddresses(settingsOf(keys)) };
    const genesis: Genesis =
      devFolder === undefined
        ? withChecksum({
            version: 1,
            clusterId: randomUUID(),
            members: [founder],
            ...(guardMembership && { votes: { guardMembership } }),
            stateVersion: newestStateVersion,
          })
        : clusterOf(founder, guardMembership);
    if (devFolder === undefined) await markUnused(draft.node);
    else await takeOverDev(devFolder, { dataDir: draft.node, genesis, nodeId }, context);
    const authority = await newAuthorityFiles();
    await writeDurably(join(draft.node, authorityFile), authority[authorityFile]);
    await writeDurably(draft.ca, authority[caFile], 0o644);
    for (const path of [draft.genesis, join(draft.node, keys.genesis)]) await writeRecord(path, genesis);
    await writeDurably(join(draft.node, 'node.toml'), nodeToml(keys), 0o644);
  });
  const membership = { name, kind: 'node' } as const;
  await commitDraft(draft, membership, context.env);
  return membership;
}
