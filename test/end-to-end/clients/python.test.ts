import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { run } from '../../support/processes/run.ts';
import { until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { steady } from '../../support/processes/process-cluster.ts';

const execute = promisify(execFile);
/** The file of each case, by its name. */
const files = new Map(
  [
    'python_team.py',
    'python_locks.py',
    'python_watches.py',
    'python_steps.py',
    'python_outcomes.py',
    'python_many.py',
    'python_cases.py',
  ].flatMap((file) => {
    const path = fileURLToPath(new URL(`../../../../sdk/tests/${file}`, import.meta.url));
    return (readFileSync(path, 'utf8').match(/(?<=^def test_)\w+/gm) ?? []).map((name) => [name, path] as const);
  }),
);
const names = [...files.keys()];

describe('end to end: quorate.py, with three daemons that ask for tokens', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-python-'));
  const cluster = join(folder, 'cluster');
  let daemons: ChildProcess[] = [];
  let endpoints: string[] = [];
  let source = '';
  const failures = new Map<string, Promise<string | undefined>>();

  function failureOf(name: string): Promise<string | undefined> {
    const env = {
      ...process.env,
      PYTHONPATH: folder,
      QUORATE_ENDPOINTS: endpoints.join(','),
      QUORATE_TOKEN_FILE: join(cluster, 'admin.token'),
      PIDS: daemons.map(({ pid }) => pid).join(','),
    };
    // With -S, no installed package can be imported.
    return execute(process.env['PYTHON'] ?? 'python3', ['-S', '-B', files.get(name) ?? '', `test_${name}`], { env, timeout: 55_000 }).then(
      () => undefined,
      String,
    );
  }

  before(async () => {
    const port = await freePorts(6);
    await run('cluster', 'init', '--nodes', '3', '--dir', cluster, '--http-port', String(port), '--peer-port', String(port + 3));
    endpoints = [0, 1, 2].map((n) => `http://127.0.0.1:${port + n}`);
    daemons = [1, 2, 3].map((n) =>
      spawn(process.execPath, [executable, 'start', '--data-dir', join(cluster, `node-${n}`), '--auth', 'token', ...steady], {
        stdio: 'ignore',
      }),
    );
    for (const url of endpoints) await until(url, async () => (await fetch(`${url}/readyz`).catch(() => undefined))?.ok || undefined);
    const headers = { authorization: `Bearer ${readFileSync(join(cluster, 'admin.token'), 'utf8').trim()}` };
    source = await (await fetch(`${endpoints[2]}/sdk/quorate.py`, { headers })).text();
    writeFileSync(join(folder, 'quorate.py'), source);
  });
  after(async () => {
    await Promise.all(failures.values());
    for (const daemon of daemons) daemon.kill('SIGKILL');
    rmSync(folder, { recursive: true, maxRetries: 5 });
  });

  it('is the same file at a node and from `quorate sdk python`', async () => {
    expect((await run('sdk', 'python')).out)
      .to.equal(source)
      .and.to.contain('class AsyncWorker');
  });

  for (const name of names)
    it(name.replaceAll('_', ' '), async () => {
      // The cases mostly wait, so a few of a file run side by side. All at once would starve the nodes.
      // The last one runs alone, because it kills a node.
      const next = names.slice(names.indexOf(name), -1).slice(0, 6);
      const together = next.filter((each) => files.get(each) === files.get(name) && !failures.has(each));
      for (const each of together) failures.set(each, failureOf(each));

      const failure = await (failures.get(name) ?? Promise.all(failures.values()).then(() => failureOf(name)));
      expect(failure, failure).to.equal(undefined);
    });
});
