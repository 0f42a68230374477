import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { secureFetch } from '../../../src/client/link/secure-fetch.ts';
import { until } from '../../support/polling.ts';
import { freePorts } from '../../support/processes/ports.ts';

const run = promisify(execFile);
const nobody = 65_534;

const settingsOf = (folder: string, port: number) => `WORK_PATH = ${folder}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = http://127.0.0.1:${port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
PATH = ${folder}/gitea.db
[security]
INSTALL_LOCK = true
[api]
MAX_RESPONSE_ITEMS = 1
[cron.update_checker]
ENABLED = false
`;

/** A real Gitea on loopback, whose pages have one item. Undefined if it isn't installed. */
export async function startGitea(users: readonly string[]) {
  const installed = await run('sh', ['-c', 'command -v gitea']).catch(() => undefined);
  if (installed === undefined) return undefined;
  const folder = mkdtempSync(join(tmpdir(), 'quorate-gitea-'));
  const port = await freePorts(1);
  const program = join(folder, 'gitea');
  const settings = join(folder, 'app.ini');
  const url = `http://127.0.0.1:${port}`;
  // Gitea refuses to run as root, and another user may have no way to the program.
  const user = process.getuid?.() === 0 ? { uid: nobody, gid: nobody } : undefined;
  copyFileSync(installed.stdout.trim(), program);
  writeFileSync(settings, settingsOf(folder, port));
  if (user !== undefined) for (const path of [folder, settings]) chownSync(path, nobody, nobody);
  const options = { ...user, cwd: folder, env: { PATH: '/usr/local/bin:/usr/bin:/bin', HOME: folder } };
  const command = async (line: string) => (await run(program, ['-c', settings, ...line.split(' ')], options)).stdout;
  await command('migrate');
  const tokens: Record<string, string> = {};
  for (const name of users) {
    const account = `--username ${name} --email ${name}@example.org --random-password --must-change-password=false`;
    tokens[name] = /\b[\da-f]{40}\b/.exec(await command(`admin user create ${account} --access-token`))?.[0] ?? '';
  }
  const server = spawn(program, ['-c', settings, 'web'], { ...options, stdio: 'ignore' });
  const send = secureFetch({ keepAlive: false });
  const ask = async (who: string, method: string, path: string, body?: object) => {
    const headers = { authorization: `token ${tokens[who]}`, 'content-type': 'application/json' };
    const answer = await send(`${url}/api/v1${path}`, {
      method,
      headers,
      signal: AbortSignal.timeout(60_000),
      ...(body && { body: JSON.stringify(body) }),
    });
    return { ok: answer.ok, json: JSON.parse((await answer.text()) || 'null') };
  };
  await until('Gitea', () => ask(users[0] ?? '', 'GET', '/version').catch(() => undefined));
  return {
    url,
    tokens,
    ask,
    must: async (...request: Parameters<typeof ask>) => {
      const { ok, json } = await ask(...request);
      expect(ok, JSON.stringify(json)).to.equal(true);
      return json;
    },
    async stop() {
      server.kill('SIGKILL');
      await once(server, 'exit');
      rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}
