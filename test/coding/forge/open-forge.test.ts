import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { openForge } from '../../../src/coding/forge/open-forge.ts';
import type { Repository } from '../../../src/coding/git/repository.ts';

describe('executor: the forge of a remote with an alias of ssh', () => {
  let root = '';
  let asked: unknown[] = [];
  // It opens no tunnel, so no request leaves this machine.
  const proxy = createServer().on('connect', ({ url }, socket) => {
    asked.push(url);
    socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
  });

  before(async () => {
    root = mkdtempSync(join(tmpdir(), 'quorate-alias-'));
    writeFileSync(join(root, 'config'), 'Host github-work\nHostName github.com\nHost work git.corp.invalid\nHostName gate.invalid\n');
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
  });
  after(() => {
    proxy.close();
    rmSync(root, { recursive: true });
  });

  for (const [alias, hosts] of Object.entries({
    'github-work': ['api.github.com'],
    work: ['gate.invalid', 'work'],
    'git.corp.invalid': ['git.corp.invalid', 'gate.invalid'],
    unknown: ['unknown'],
  }))
    it(`is looked for at ${hosts.join(', then at ')} for ${alias}, and the warning names --forge-url`, async () => {
      const env = {
        PATH: process.env['PATH'],
        GIT_SSH_COMMAND: 'ssh -F config',
        GH_TOKEN: 'token',
        HTTPS_PROXY: `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      };
      const log: string[] = [];
      asked = [];

      await openForge({ kind: 'github' }, { name: `git@${alias}:me/shop.git`, root } as Repository, env, (text) => log.push(text));

      expect(asked).to.deep.equal(hosts.map((host) => `${host}:443`));
      expect(log.join()).to.contain(`https://${hosts[0]}/`).and.contain('--forge-url');
    });
});
