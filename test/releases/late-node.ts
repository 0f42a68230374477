import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect } from 'chai';
import { floorVersion, newestVersion } from '../../src/state/versions.ts';
import { json, until } from '../support/polling.ts';
import { type Build, today } from '../support/build.ts';
import { call, readAll, store, type Storing } from './stored-data.ts';

export type Stored = Awaited<ReturnType<typeof readAll>>;

interface LateNodeTrial {
  readonly release: Build;
  readonly stateVersion: number;
  readonly data: readonly Storing[];
  readonly directory: string;
  /** Fails unless the node has all that was stored. */
  readonly expectSame: (stored: Stored, url: string) => Promise<void>;
}

/**
 * Opens a release's cluster of three with today's nodes. The third has missed a write and returns late: after
 * `upgrade finish --without`, or while the others wait for it.
 */
export async function openWithLateNode(trial: LateNodeTrial, isLeftOut: boolean): Promise<void> {
  const { release, stateVersion, data, directory, expectSame } = trial;
  const urls = await release.createCluster(directory, 3);
  const [first = '', second = '', late = ''] = urls;
  let stored: Stored;
  try {
    const paths = await store(release, first, data);
    await release.run('dev', 'kill', '3', '--dir', directory);
    await release.run('kv', 'put', 'missed', 'v', '--endpoints', `${first},${second}`);
    stored = await readAll(first, [...paths, 'kv/missed']);
  } finally {
    await release.run('dev', 'down', '--dir', directory);
  }

  const start = (node: number): ChildProcess =>
    spawn(process.execPath, [today.executable, 'start', '--data-dir', join(directory, `node-${node}`)], { stdio: 'ignore' });
  const nodes = [start(1), start(2)];
  try {
    await until('the word of both nodes', async () => {
      const members = (await json(`${first}/v1/upgrade`))?.['members'];
      return (Array.isArray(members) && members.filter(({ knows }) => knows === newestVersion).length === 2) || undefined;
    });
    expect(await call(first, 'GET', 'status')).to.include({ stateVersion });
    await today.run('snapshot', 'save', join(directory, 'snapshot'), '--endpoints', first);
    if (isLeftOut) {
      await today.run('upgrade', 'finish', '--without', 'node-3', '--endpoints', first);
      await expectSame(stored, second);
    }

    nodes.push(start(3));

    for (const url of urls) await expectSame(stored, url);
    expect(await call(late, 'GET', 'status')).to.include({ stateVersion: isLeftOut ? newestVersion : floorVersion, lost: null });
    await call(late, 'POST', 'tasks/running/complete', { fence: stored['tasks/running']?.['fence'], result: 1 });
  } finally {
    await Promise.all(nodes.filter((node) => node.kill()).map((node) => once(node, 'exit')));
  }
}
