import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { until } from '../../support/polling.ts';

/** An output without what differs between runs: dates, owners, fences, versions, and the widths of columns. */
const shapeOf = (output: string): string =>
  output
    .replaceAll(/\d{4}-\S+Z/g, 'DATE')
    .replaceAll(/ [\w.-]+:\d+ /g, ' OWNER ')
    .replaceAll(/(holding|version) +\d+/g, '$1 N')
    .replaceAll(/ +/g, ' ');

/** Runs each example of the guide in a folder that has the installed packages, and a running cluster of four nodes. */
export function followsLocksGuide(folder: () => string): void {
  const started: ChildProcess[] = [];
  const optionsWith = (variables = {}) => ({
    cwd: folder(),
    env: {
      ...process.env,
      PATH: [join(folder(), 'node_modules/.bin'), join(folder(), 'venv/bin'), process.env['PATH']].join(':'),
      NO_COLOR: '1',
      PYTHONUNBUFFERED: '1',
      ...variables,
    },
  });
  const shell = async (script: string): Promise<string> => (await promisify(execFile)('sh', ['-ec', script], optionsWith())).stdout;
  const save = (name: string, text = ''): void => writeFileSync(join(folder(), name), text, { mode: 0o755 });

  function blocksIn(language: string): string[] {
    const page = readFileSync(join(folder(), 'node_modules/quorate/docs/guide/locks.md'), 'utf8');
    return [...page.matchAll(/^```(\w+)\n([^]*?)^```/gm)].flatMap(([, kind, text = '']) => (kind === language ? text : []));
  }

  function sessionOf(number: number): { readonly command: string; readonly output: string } {
    const [, command = '', output = ''] = /^\$ (.*)\n([^]*)/.exec(blocksIn('console')[number] ?? '') ?? [];
    return { command, output };
  }

  /** Starts a command that doesn't end by itself. */
  function start(command = '', variables = {}): { readonly child: ChildProcess; printed: string } {
    const child = spawn('sh', ['-c', `exec 2>&1 ${command}`], optionsWith(variables));
    const running = { child, printed: '' };
    child.stdout.on('data', (text) => (running.printed += String(text)));
    started.push(child);
    return running;
  }

  afterEach(() => {
    for (const child of started.splice(0)) child.kill('SIGKILL');
  });

  it('has no example that these tests leave out', () => {
    expect(['sh', 'console', 'js', 'python'].map((language) => blocksIn(language).length)).to.deep.equal([3, 2, 2, 2]);
  });

  it('runs commands under a lock', async () => {
    save('deploy.sh', '#!/bin/sh\necho deployed\n');
    save('train', '#!/bin/sh\necho trained\n');

    expect(await shell(blocksIn('sh')[0] ?? '')).to.equal('deployed\ndeployed\ntrained\n');
  });

  it('raises one counter in the shell, in JavaScript and in Python', async () => {
    save('count.js', blocksIn('js')[0]);
    save('count.py', blocksIn('python')[0]);

    await shell(blocksIn('sh')[1] ?? '');

    expect(await shell('node count.js; python count.py')).to.equal('2\n3\n');
  });

  it('elects a leader, shows it, and passes the lead on', async () => {
    const { command, output } = sessionOf(0);
    save('server', '#!/bin/sh\necho serving\nexec sleep 600\n');
    const desk = start(blocksIn('sh')[2], { URL: 'http://desk:8080' });
    await until('a leader', () => desk.printed || undefined);
    const attic = start(blocksIn('sh')[2], { URL: 'http://attic:8080' });

    const shown = await until('a waiter', async () => /^[^]*attic[^]*/.exec(await shell(command))?.[0]);

    expect(shapeOf(shown)).to.equal(shapeOf(output));
    desk.child.kill('SIGTERM');
    await until('the next leader', () => attic.printed.includes('serving') || undefined);
  });

  it('watches a prefix in all three through the loss of the majority', async () => {
    const { command, output } = sessionOf(1);
    save('watch.js', blocksIn('js')[1]);
    save('watch.py', blocksIn('python')[1]);
    await shell('quorate kv put app/limit 100');
    const watches = [command, 'node watch.js', 'python watch.py'].map((each) => start(each));
    const allPrint = (text: RegExp) =>
      until(`all watches to print ${text}`, () => watches.every(({ printed }) => text.test(printed)) || undefined);

    await allPrint(/100\n/);
    await shell('quorate kv put app/limit 250');
    await allPrint(/250\n/);
    await shell('quorate dev partition 1,2/3,4');
    await allPrint(/stale/);
    await shell('quorate dev heal');
    await allPrint(/current( again\.)?\n/);
    await shell('quorate kv delete app/limit');
    await allPrint(/(exist|gone)\n/);

    const ofLibraries = 'app/limit 100\napp/limit 250\nstale\ncurrent\napp/limit is gone\n';
    expect(watches.map(({ printed }) => shapeOf(printed))).to.deep.equal([shapeOf(output), ofLibraries, ofLibraries]);
  });

  it('has JavaScript that tsc accepts', async () => {
    const modules = fileURLToPath(new URL('../../../../node_modules', import.meta.url));
    for (const [at, block] of blocksIn('js').entries()) save(`guide-${at}.mts`, block);
    const flags = `--noEmit --strict --module nodenext --target es2023 --types node --typeRoots ${modules}/@types`;

    expect(await shell(`node ${modules}/typescript/bin/tsc ${flags} guide-*.mts || echo failed`)).to.equal('');
  });

  it('has Python that mypy accepts', async () => {
    save('typed.py', blocksIn('python').join('\n'));

    expect(await shell('mypy --strict --python-executable venv/bin/python typed.py')).to.match(/^Success/);
  });
}
