import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { until } from '../polling.ts';
import { executable } from '../processes/executable.ts';

/** A real repository with a bare remote and two clones. Commands find the folder around them in `$ROOT`. */
export class Shop {
  readonly root = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-shop-')));
  readonly remote = join(this.root, 'remote.git');
  readonly first = join(this.root, 'a', 'my shop');
  readonly second = join(this.root, 'b', 'my shop');
  readonly env = { PATH: `${this.root}:${process.env['PATH']}`, HOME: this.root, TMPDIR: this.root, ROOT: this.root };
  readonly base: string;

  constructor(files: Record<string, string> = { 'price.txt': '1\n', 'test/price.test.js': '// 2\n', '.gitignore': 'built\n' }) {
    symlinkSync(executable, join(this.root, 'quorate'));
    this.git(this.root, 'init', '--bare', '-b', 'main', this.remote);
    this.git(this.root, 'clone', this.remote, this.first);
    this.base = this.commit(this.first, files);
    this.git(this.first, 'push', 'origin', 'HEAD:main');
    this.git(this.root, 'clone', this.remote, this.second);
  }

  git(cwd: string, ...args: string[]): string {
    const identity = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org'];
    return execFileSync('git', [...identity, ...args], { cwd, env: this.env, encoding: 'utf8', stdio: 'pipe' }).trim();
  }

  commit(clone: string, files: Record<string, string>): string {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(clone, name)), { recursive: true });
      writeFileSync(join(clone, name), text);
    }
    this.git(clone, 'add', '--all');
    this.git(clone, 'commit', '-m', 'Add files');
    return this.git(clone, 'rev-parse', 'HEAD');
  }

  refs(cwd: string, prefix: string): string[] {
    return this.git(cwd, 'for-each-ref', '--format=%(refname)', prefix).split('\n').filter(Boolean);
  }

  /** Waits until a command has written this file into `$ROOT`. */
  written(name: string): Promise<string> {
    const path = join(this.root, name);
    return until(`the file ${name}`, () => (existsSync(path) && readFileSync(path, 'utf8').trim()) || undefined);
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true, maxRetries: 3 });
  }
}
