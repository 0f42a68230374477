import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { executable } from './executable.ts';
import { freePorts } from './ports.ts';

/** A user's home folder with a cluster of `quorate up` on free ports of loopback. Unlike a `Host`, it needs no root. */
export class OwnMachine {
  readonly folder = realpathSync(mkdtempSync(join(tmpdir(), 'q-')));
  readonly env: NodeJS.ProcessEnv = {
    HOME: join(this.folder, 'home'),
    TMPDIR: join(this.folder, 'tmp'),
    PATH: `${join(this.folder, 'bin')}:${dirname(process.execPath)}:/usr/bin:/bin`,
  };

  constructor(program: (folder: string) => string = () => executable) {
    for (const name of ['home', 'tmp', 'bin']) mkdirSync(join(this.folder, name));
    symlinkSync(program(this.folder), join(this.folder, 'bin/quorate'));
  }

  get home(): string {
    return this.env['HOME'] ?? '';
  }

  async up(): Promise<void> {
    const port = await freePorts(2);
    await this.must(`quorate up --http-port ${port} --peer-port ${port + 1}`);
  }

  /** Runs a line of the shell in the home folder. The text has stdout and stderr. */
  run(line: string): Promise<{ readonly code: number; readonly text: string }> {
    return new Promise((resolve) => {
      execFile('sh', ['-ec', `exec 2>&1; ${line}`], { cwd: this.home, env: this.env }, (error, text) =>
        resolve({ code: error === null ? 0 : Number(error.code ?? 1), text: text.trim() }),
      );
    });
  }

  async must(line: string): Promise<string> {
    const { code, text } = await this.run(line);
    expect(code, `$ ${line}\n${text}`).to.equal(0);
    return text;
  }

  async end(): Promise<void> {
    await this.must('quorate down');
    rmSync(this.folder, { recursive: true });
  }
}
