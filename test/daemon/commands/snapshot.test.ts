import { expect } from 'chai';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../run.ts';
import { fakeNode } from './fake-node.ts';

describe('daemon: snapshot save', () => {
  it('ends in time when the node stalls in the middle, and leaves nothing', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-save-'));
    const server = createServer((_request, response) => void response.write('half of it'));
    await new Promise<void>((done) => {
      server.listen(0, '127.0.0.1', done);
    });
    const address = server.address();
    const base = `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;

    const { code, err } = await run('snapshot', 'save', join(folder, 'state'), '--endpoints', base, '--timeout', '200ms');
    server.closeAllConnections();
    server.close();

    expect(code).to.equal(6);
    expect(err).to.contain('200 ms').and.to.contain('--timeout');
    expect(existsSync(folder) && readdirSync(folder)).to.deep.equal([]);
    rmSync(folder, { recursive: true });
  });

  for (const refusal of ['no_quorum', 'no_leader']) {
    it(`says after ${refusal} how to keep the state, and advises no local read`, async () => {
      const node = await fakeNode({ 'GET /v1/snapshot': [503, { code: refusal, detail: 'try again, or read with consistency=local' }] });

      const { code, err } = await run('snapshot', 'save', join(tmpdir(), 'quorate-never-saved'), ...node.at);
      node.stop();

      expect(code).to.equal(4);
      expect(err).to.contain('copy its data directory').and.not.to.contain('consistency');
    });
  }
});
