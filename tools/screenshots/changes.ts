import { installStandIn } from '../../examples/night/install-stand-in.ts';
import { Plot } from '../../examples/night/plot.ts';
import { projectFiles, projectFlags, promptOf, wishes } from '../../examples/night/project.ts';
import type { QuorateClient } from '../../src/client/index.ts';
import { startModel } from '../../test/support/coding-tools/model.ts';
import { WorkerProcess } from '../../test/support/coding-tools/worker-process.ts';
import { Shop } from '../../test/support/executor/shop.ts';

/** The last of these changes fails its first check, so its transcript shows a second round. */
const shown = wishes.slice(
  wishes.findIndex(({ name }) => name === 'postage'),
  wishes.findIndex(({ name }) => name === 'slug') + 1,
);

/**
 * Has a real worker make the batch `night` in a real repository, with the scripted tool of `npm run demo:agents`.
 * Returns the id of the last change.
 */
export async function makeChanges(client: QuorateClient, endpoints: readonly string[]): Promise<string> {
  const shop = new Shop(projectFiles);
  const model = await startModel(new Plot().scriptFor('team', undefined));
  const { preset, env } = installStandIn('claude', model.url, shop);
  const flags = ['--id', 'desk', '--types', 'fix', '--preset', preset, '--worktree', ...projectFlags];
  const worker = new WorkerProcess(endpoints.join(), flags, { cwd: shop.first, env });
  try {
    await worker.says('registered');
    await client.batches.submit('night', { type: 'fix' }, shown.map(promptOf));
    await client.batches.wait('night');
    return `night-${shown.length}`;
  } finally {
    await worker.stop('SIGTERM');
    model.close();
    shop.remove();
  }
}
