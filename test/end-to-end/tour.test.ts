import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { logTo, makeDirectory, removeDirectory } from './daemon-logs.ts';
import { executable, freePorts, inProcess, served, until } from './dev-cluster.ts';

const page = readFileSync(new URL('../../../docs/start.md', import.meta.url), 'utf8');

describe('end to end: the tour of docs/start.md', function () {
  this.timeout(300_000);

  it('leaves the later tasks to other workers than the word counters', async () => {
    const [folder, port] = [makeDirectory(), await freePorts(6)];
    const part = page.slice(0, page.indexOf('## Stop it'));
    const blocks = [...part.matchAll(/```sh\n([^`]*)```/g)].map(([, block = '']) => block);
    const script = blocks
      .join('')
      .replaceAll(/:740(\d)/g, (_, node: string) => `:${port + Number(node) - 1}`)
      .replace('dev up', `dev up --http-port ${port} --peer-port ${port + 3}`)
      .replaceAll('npx quorate', '"$node" "$executable"');
    writeFileSync(join(folder, 'readme.sh'), script);
    const env = { ...process.env, node: process.execPath, executable };
    const shell = spawn('sh', ['-e', 'readme.sh'], { cwd: folder, env, detached: true, stdio: logTo(folder, 'shell') });
    const stateOf = async (id: string) => (await served(`http://127.0.0.1:${port}/v1/tasks/${id}`))['state'];
    try {
      expect(await once(shell, 'exit')).to.deep.equal([0, null]);
      for (const id of ['page-1', 'page-6', 'hamlet-1']) await until(id, async () => (await stateOf(id)) === 'succeeded' || undefined);

      expect([await stateOf('draft'), await stateOf('publish')]).to.deep.equal(['pending', 'blocked']);
    } finally {
      await inProcess('dev', 'down', '--dir', join(folder, '.quorate/dev'));
      removeDirectory(folder);
      if (shell.pid !== undefined) process.kill(-shell.pid, 'SIGKILL');
    }
  });
});
