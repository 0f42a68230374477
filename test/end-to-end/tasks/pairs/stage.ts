import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { type Ended, runWith } from '../../../support/processes/run.ts';
import { logTo } from '../../../support/processes/daemon-logs.ts';
import { Daemons } from '../../../support/processes/daemons.ts';
import { until } from '../../../support/polling.ts';
import { executable } from '../../../support/processes/executable.ts';
import { freePorts } from '../../../support/processes/ports.ts';

const handler = fileURLToPath(new URL('../../../../../test/end-to-end/tasks/pairs/handler.sh', import.meta.url));

/** A person at a shell, with an endpoint and perhaps a token. */
export class User {
  readonly env: Readonly<Record<string, string>>;

  constructor(env: Readonly<Record<string, string>>) {
    this.env = env;
  }

  try(line: string, stdin = ''): Promise<Ended> {
    return runWith({ env: this.env, folder: this.env['PWD'] ?? '/', readStdin: async () => stdin }, ...line.split(' ').filter(Boolean));
  }

  /** Returns the output of a command that must succeed. */
  async type(line: string, stdin = ''): Promise<string> {
    const { code, out, err } = await this.try(line, stdin);
    expect(code, `quorate ${line}: ${out}${err}`).to.equal(0);
    return out;
  }

  async json<Answer>(line: string): Promise<Answer> {
    return JSON.parse(await this.type(`${line} -o json`));
  }

  async withToken(flags: string): Promise<User> {
    return new User({ ...this.env, QUORATE_TOKEN: (await this.type(`token create ${flags}`)).trim() });
  }
}

/** Real daemons, and real workers in a git repository. */
export class Stage {
  readonly #daemons = new Daemons();
  readonly #workers: ChildProcess[] = [];

  constructor() {
    for (const name of ['bin', 'repository']) mkdirSync(this.path(name));
    symlinkSync(executable, this.path('bin/quorate'));
    writeFileSync(this.path('repository/README'), 'old\n');
    for (const line of ['init -q', 'config user.name test', 'config user.email test@example.com', 'add .', 'commit -qm first'])
      execFileSync('git', line.split(' '), { cwd: this.path('repository') });
  }

  path(name: string): string {
    return join(this.#daemons.directory, name);
  }

  /** Starts a cluster of one node for each cell, which asks for tokens. Returns its administrator. */
  async cluster(name: string, cells: number): Promise<User> {
    const port = await freePorts(2 * cells);
    await new User({}).type(
      `cluster init --nodes 1 --cells ${cells} --dir ${this.path(name)} --http-port ${port} --peer-port ${port + cells}`,
    );
    await Promise.all(Array.from({ length: cells }, (_, at) => this.#start(`${name}/node-${at + 1}`, port + at, '--auth', 'token')));
    const token = readFileSync(this.path(`${name}/admin.token`), 'utf8').trim();
    return new User({ ...this.#shellFor(port), QUORATE_TOKEN: token });
  }

  /** Starts a new cluster from a snapshot. */
  async restored(file: string): Promise<User> {
    const port = await freePorts(2);
    await new User({}).type(`snapshot restore ${file} --data-dir ${this.path('restored')} --http-port ${port} --peer-port ${port + 1}`);
    await this.#start('restored', port);
    const shell = this.#shellFor(port);
    const token = await new User(shell).type(`token create --can admin --ttl 1d --data-dir ${this.path('restored')}`);
    return new User({ ...shell, QUORATE_TOKEN: token.trim() });
  }

  #shellFor(port: number): Record<string, string> {
    return { QUORATE_ENDPOINTS: `http://127.0.0.1:${port}`, PWD: this.path('repository'), PATH: process.env['PATH'] ?? '' };
  }

  async #start(name: string, port: number, ...flags: string[]): Promise<void> {
    this.#daemons.start(name, flags);
    await until(`${name} to serve`, async () => (await fetch(`http://127.0.0.1:${port}/readyz`).catch(() => undefined))?.ok || undefined);
  }

  /** Replaces the workers by one for changes, and one for all other features. */
  async hire(user: User, ...flags: string[]): Promise<void> {
    await this.dismiss();
    const env = { ...process.env, ...user.env, STAGE: this.path(''), PATH: `${this.path('bin')}:${process.env['PATH']}` };
    for (const [id, own] of Object.entries({
      clerk: ['--types', 'batches,steps,questions,races', '--capabilities', 'left,right'],
      coder: ['--types', 'changes', '--worktree', '--check', 'test -e README'],
    })) {
      const args = [
        executable,
        'agent',
        'run',
        '--id',
        id,
        '--stdin',
        'text',
        '--exec',
        `sh ${handler}`,
        '--concurrency',
        '12',
        '--grace',
        '0',
      ];
      const options = { cwd: this.path('repository'), env, stdio: logTo(this.path(''), id) };
      this.#workers.push(spawn(process.execPath, [...args, ...own, ...flags], options));
    }
  }

  async dismiss(): Promise<void> {
    const stopping = this.#workers.splice(0).filter((worker) => worker.kill());
    await Promise.all(stopping.map((worker) => once(worker, 'exit')));
  }

  async down(): Promise<void> {
    await this.dismiss();
    await this.#daemons.down();
  }
}
