import { rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { localNode } from '../../support/api/local-node.ts';
import { run } from '../../support/processes/run.ts';

describe('daemon: debug bundle', () => {
  it('writes a file that only its owner reads @slow', async () => {
    const local = await localNode();
    const file = join(tmpdir(), `quorate-bundle-${process.pid}.json`);

    await run('debug', 'bundle', file, '--endpoints', local.base);
    await local.stop();
    const { mode } = statSync(file);
    rmSync(file);

    expect(mode & 0o777).to.equal(0o600);
  });
});
