import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { urlFile } from '../../../daemon/cli/operator-token.ts';
import { initCluster } from '../../../daemon/node/genesis.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { runWith } from '../../support/processes/run.ts';

describe('daemon: the first start of a node', () => {
  it('writes its address for --data-dir before its API takes over the client port', async () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'quorate-first-start-'));
    const port = await freePorts(2);
    await initCluster({ nodes: 1, directory: directory.path, httpPort: port, peerPort: port + 1 });
    const dataDir = join(directory.path, 'node-1');
    const interrupt = new AbortController();
    let hasAddress;
    const onListen = (message: unknown) => {
      if (!((message as { options: unknown }).options instanceof Server)) return;
      hasAddress = existsSync(join(dataDir, urlFile));
      interrupt.abort('the test ends');
    };

    subscribe('tracing:net.server.listen:asyncStart', onListen);
    await runWith({ interrupt: interrupt.signal }, 'start', '--data-dir', dataDir, '--log-level', 'error');
    unsubscribe('tracing:net.server.listen:asyncStart', onListen);

    expect(hasAddress).to.equal(true);
  });
});
