import { expect } from 'chai';
import { run, runWith } from '../../../support/processes/run.ts';

describe('bench kv', () => {
  it('names the package of etcd if it is missing', async () => {
    const { code, err } = await runWith({ env: { PATH: '/nowhere' } }, 'bench', 'kv', '--beside', 'etcd');

    expect(code).to.equal(2);
    expect(err).to.contain('no etcd on the PATH').and.contain('etcd-server');
  });

  it('warns if the temporary folder is in memory', async function () {
    if (process.platform !== 'linux') this.skip();
    const before = process.env['TMPDIR'];
    process.env['TMPDIR'] = '/dev/shm';
    try {
      const { err } = await runWith({ env: { PATH: '/nowhere' } }, 'bench', 'kv', '--beside', 'etcd');

      expect(err).to.contain('/dev/shm is in memory').and.contain('TMPDIR');
    } finally {
      if (before === undefined) delete process.env['TMPDIR'];
      else process.env['TMPDIR'] = before;
    }
  });

  it('names the loads that there are', async () => {
    const { code, err } = await run('bench', 'kv', '--load', 'writes,deletes');

    expect(code).to.equal(2);
    expect(err).to.contain('writes, reads, http, heartbeats, watchers');
  });
});
