import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { ReachedFile } from '../../../src/node/members/reached-file.ts';
import { LogRecorder } from '../../support/transport.ts';

describe('The file of reached addresses', () => {
  it("keeps a member's first and last address over a restart, however many nodes a liar brings", async () => {
    const directory = mkdtempSync(join(tmpdir(), 'quorate-reached-'));
    const reached = { first: { host: '::1', port: 1 }, last: { host: 'relay', port: 2 } };
    const before = new ReachedFile(directory, new LogRecorder());
    const after = new ReachedFile(directory, new LogRecorder());

    for (let node = 0; node < 2000; node++) before.set(nodeId(`n${node}`), reached);
    before.delete(nodeId('n1'));
    await before.written;
    await after.read();
    rmSync(directory, { recursive: true });

    expect([0, 1, 1999].map((node) => after.get(nodeId(`n${node}`)))).to.deep.equal([reached, undefined, undefined]);
  });
});
