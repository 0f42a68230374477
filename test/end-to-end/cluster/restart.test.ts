import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect } from 'chai';
import { initCluster } from '../../../daemon/node/genesis.ts';
import { Node } from '../../../src/node/node.ts';
import { damaged } from '../../../src/storage/storage-error.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { runWith } from '../../support/processes/run.ts';

describe('daemon: a node that cannot go on', () => {
  const begin = Node.start.bind(Node);
  let directory = '';
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-restart-'));
  });
  afterEach(async () => {
    Node.start = begin;
    await rm(directory, { recursive: true });
  });

  it('starts again in the same process if its store is damaged, also if it takes long to stop', async () => {
    const port = await freePorts(2);
    await initCluster({ nodes: 1, directory, httpPort: port, peerPort: port + 1 });
    const interrupt = new AbortController();
    let starts = 0;
    Node.start = async (origin) => {
      const node = await begin(origin);
      if (++starts > 1) {
        interrupt.abort('the test ends');
        return node;
      }
      const stop = node.stop.bind(node);
      // A slow disk.
      node.stop = () => setTimeout(5_000).then(stop);
      origin.config.onFatal(damaged(directory, 'an entry is missing'));
      return node;
    };

    const { code, err } = await runWith(
      { interrupt: interrupt.signal },
      'start',
      '--data-dir',
      join(directory, 'node-1'),
      '--log-level',
      'error',
    );

    expect({ code, err, starts }).to.deep.equal({ code: 0, err: '', starts: 2 });
  });

  it('names the disk that is full', async () => {
    const port = await freePorts(2);
    await initCluster({ nodes: 1, directory, httpPort: port, peerPort: port + 1 });
    Node.start = async (origin) => {
      const node = await begin(origin);
      origin.config.onFatal(Object.assign(new Error('no space left on device, write'), { code: 'ENOSPC' }));
      return node;
    };

    const { code, err } = await runWith({}, 'start', '--data-dir', join(directory, 'node-1'));

    expect(code).to.equal(1);
    expect(err).to.contain(`the disk of ${join(directory, 'node-1')} is full`);
  });
});
