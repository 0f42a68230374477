import files, { readdir, readFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { mock } from 'node:test';
import { expect } from 'chai';
import fastify from 'fastify';
import { serveDashboard } from '../../src/api/dashboard.ts';

const folder = new URL('../../ui/sim/', import.meta.url);

function served(turn = async (): Promise<void> => {}) {
  const app = fastify();
  serveDashboard(app, { ui: 'on' } as never, turn);
  return app;
}

describe('api: the files of the dashboard, which anyone may ask for', () => {
  afterEach(() => {
    mock.restoreAll();
    syncBuiltinESMExports();
  });

  it('are read once, however many first requests come together', async () => {
    const reads = mock.method(files, 'readFile');
    syncBuiltinESMExports();
    const app = served();

    await Promise.all(Array.from({ length: 5 }, () => app.inject('/ui/sim')));

    expect(reads.mock.callCount()).to.equal((await readdir(folder)).filter((name) => !name.endsWith('.txt')).length);
  });

  it('are sent in pieces of 64 KiB, each in a turn, because TLS copies what is written', async () => {
    const name = (await readdir(folder)).find((each) => each.startsWith('worker'));
    const file = await readFile(new URL(name ?? '', folder));
    let turns = 0;

    const { rawPayload, headers } = await served(async () => void turns++).inject(`/ui/sim/${name}`);

    expect(rawPayload.equals(file)).to.equal(true);
    expect([headers['content-length'], turns]).to.deep.equal([String(file.length), Math.ceil(file.length / 65_536)]);
  });
});
