import { type ChildProcess, spawn } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { json, until } from '../../support/polling.ts';
import { executable, inProcess } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

const path = `/v1/votes/${'0'.repeat(64)}/ballots`;

describe("end to end: a node's operator", function () {
  this.timeout(60_000);
  const directory = mkdtempSync(join(tmpdir(), 'quorate-operator-'));
  const dataDir = join(directory, 'cluster', 'node-1');
  const tokenFile = join(dataDir, 'operator.token');
  let child: ChildProcess | undefined;
  let url = '';

  before(async () => {
    const port = await freePorts(2);
    url = `http://127.0.0.1:${port}`;
    const ports = ['--http-port', String(port), '--peer-port', String(port + 1)];
    await inProcess('cluster', 'init', '--nodes', '1', '--dir', join(directory, 'cluster'), ...ports);
    child = spawn(process.execPath, [executable, 'start', '--data-dir', dataDir], { stdio: 'ignore' });
    await until('the node to serve', async () => (await json(`${url}/v1/status`))?.['nodeId']);
  });

  after(async () => {
    const ended = new Promise((resolve) => child?.once('exit', resolve));
    child?.kill('SIGTERM');
    await ended;
    rmSync(directory, { recursive: true });
  });

  const cast = (authorization?: string) =>
    json(`${url}${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...(authorization === undefined ? {} : { authorization }) },
      body: '{"choice":"approve"}',
    });

  it('has a token that only its owner can read, and no ballot is cast without it: the client port is open to others', async () => {
    const token = readFileSync(tokenFile, 'utf8').trim();

    expect(statSync(tokenFile).mode & 0o777).to.equal(0o600);
    expect(await cast()).to.include({ status: 401, code: 'operator_required' });
    expect(await cast(token)).to.include({ status: 401 });
    expect(await cast(`Bearer ${token.replace(/.$/, (last) => (last === 'x' ? 'y' : 'x'))}`)).to.include({
      status: 403,
      code: 'operator_refused',
    });
    expect(await cast(`Bearer ${token}`), 'let in, but there is no such vote').to.include({ code: 'not_found' });
  });

  it('names the token by its data directory, by QUORATE_TOKEN_FILE or as a token', async () => {
    const args = ['vote', 'cast', '0'.repeat(64), 'approve', '--endpoints', url];
    const elsewhere = join(directory, 'copy');
    copyFileSync(tokenFile, elsewhere);
    const withEnv = async (env: Readonly<Record<string, string>>): Promise<number> => {
      const ran = spawn(process.execPath, [executable, ...args], { stdio: 'ignore', env: { ...process.env, ...env } });
      return new Promise((resolve) => ran.once('exit', (code) => resolve(code ?? -1)));
    };

    const without = await inProcess(...args);
    const byDirectory = await inProcess(...args, '--data-dir', dataDir);

    expect(without.code).to.equal(7);
    expect(without.stderr).to.contain('--data-dir');
    // Exit code 3: the request was authorised, and there is no such vote.
    expect(byDirectory.code, byDirectory.stderr).to.equal(3);
    expect(await withEnv({ QUORATE_TOKEN_FILE: elsewhere })).to.equal(3);
    expect(await withEnv({ QUORATE_TOKEN: readFileSync(tokenFile, 'utf8').trim() })).to.equal(3);
  });
});
