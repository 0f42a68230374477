import { expect } from 'chai';
import { rmSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { type Node, startNode } from '../../src/index.ts';
import { freePorts } from '../support/processes/ports.ts';
import { collectGarbage } from '../support/garbage.ts';
import { soleNode } from '../support/api/sole-node.ts';

const megabyte = 2 ** 20;

async function write(node: Node, megabytes: number): Promise<void> {
  for (let i = 0; i < megabytes; i++)
    await node.service.submit({ op: 'PutKey', key: 'k', value: 'v'.repeat(megabyte), ifVersion: undefined });
}

async function heldBytes(): Promise<number> {
  // Buffers are freed some time after a collection.
  for (let i = 0; i < 3; i++) {
    collectGarbage();
    await pause(100);
  }
  return process.memoryUsage().arrayBuffers;
}

describe('node: the log that a start has read @slow', () => {
  it('leaves the memory when newer entries follow @soak', async function () {
    this.timeout(60_000);
    const config = await soleNode(await freePorts(1), () => {});
    const first = await startNode(config);
    await write(first, 50);
    await first.stop();
    const node = await startNode(config);
    await write(node, 1);
    const before = await heldBytes();

    await write(node, 80);

    const growth = (await heldBytes()) - before;
    await node.stop();
    rmSync(config.dataDir, { recursive: true, force: true });
    expect(growth).to.be.below(20 * megabyte);
  });
});
