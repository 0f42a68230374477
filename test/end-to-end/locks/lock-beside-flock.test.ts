import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { factsOf } from '../../../src/process/process-list.ts';
import { until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

/** Prints each signal that it gets, and echoes each line. */
const listener = `
const { appendFileSync, writeFileSync } = require('fs');
const note = (text) => appendFileSync('seen', text + '\\n');
for (const name of process.argv.slice(2)) process.on('SIG' + name, () => note(name));
process.stdin.on('data', (line) => (String(line).trim() === 'end' ? process.exit(3) : note('read ' + String(line).trim())));
setInterval(() => {}, 1000);
writeFileSync('pids', process.pid + ' ' + process.ppid);
`;

/** A folder, and a shell in a session of its own, in which `$W` is the wrapper. */
class Shell {
  printed = '';
  readonly folder: string;
  readonly child: ChildProcess;
  readonly closed: Promise<unknown>;

  constructor(parent: string, wrapper: string, [program = '', ...args]: readonly string[]) {
    this.folder = mkdtempSync(join(parent, 'shell-'));
    writeFileSync(join(this.folder, 'listener.cjs'), listener);
    const env = { PATH: `${parent}:${process.env['PATH']}`, HOME: this.folder, SHELL: '/bin/sh', TERM: 'dumb', W: wrapper };
    this.child = spawn(program, args, { cwd: this.folder, env, detached: true });
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.on('data', (text: Buffer) => (this.printed += text.toString('latin1')));
    this.closed = once(this.child, 'close');
  }

  type(keys: string): void {
    this.child.stdin?.write(keys);
  }

  read(file: string): string {
    return existsSync(join(this.folder, file)) ? readFileSync(join(this.folder, file), 'latin1') : '';
  }

  lines(file: string, count: number): Promise<string[]> {
    return until(`${count} lines in ${file}`, () => {
      const lines = this.read(file).split('\n').slice(0, -1);
      return lines.length >= count ? lines : undefined;
    });
  }

  /** The listener's process, and that of its wrapper. */
  async pids(): Promise<{ command: number; wrapper: number }> {
    const [command = 0, wrapper = 0] = (await until('the listener', () => this.read('pids') || undefined)).split(' ').map(Number);
    return { command, wrapper };
  }
}

// docs/reference/locks.md has the differences.
describe('end to end: `quorate lock` beside `flock`', () => {
  let cluster: ProcessCluster;
  let locks = 0;
  const shells: Shell[] = [];

  before(async () => {
    cluster = await ProcessCluster.up(1, ...steady);
    symlinkSync(executable, join(cluster.directory, 'quorate'));
  });

  afterEach(() => {
    for (const { child } of shells.splice(0)) child.kill('SIGKILL');
  });

  after(() => cluster.down());

  const flock = 'flock -o file';
  const quorate = (): string => `quorate lock l${locks++} --endpoints ${cluster.endpoints.join()} --`;

  function start(wrapper: string, argv: readonly string[]): Shell {
    const shell = new Shell(cluster.directory, wrapper, argv);
    shells.push(shell);
    return shell;
  }

  const atTerminal = ['script', '-qec', 'bash --norc --noediting -i', '/dev/null'];

  /** Returns what both wrappers give. */
  async function same<T>(observe: (wrapper: string) => Promise<T>): Promise<T> {
    const [expected, given] = await Promise.all([observe(flock), observe(quorate())]);
    expect(given).to.deep.equal(expected);
    return given;
  }

  const programs = String.raw`
    $W printf '<%s>' '' 'a  b' "it's" '$HOME' '*' $'new\nline\n' $'caf\xe9' $'caf\xe8' ü -- --help; echo
    greet() { :; }; export -f greet
    env -u PWD -u _ a.b=1 'x y=2' IFS=: OPTIND=7 PS1=x SHLVL=9 LC_ALL=none OLD=$'\xff' $W env -0 | grep -zv -e ^QUORATE_LOCK_FENCE= -e ^QUORATE_ENDPOINTS= | sort -z
    $W bash -c 'echo three >&3; cat - "$0" <&5; echo far >&40; ls /proc/$$/fd; :' <(echo sub) 3>&1 5< <(echo five) 9</dev/null 40>&1 | cat
    (umask 027; ulimit -S -s 4000; nice $W sh -c 'umask; nice; grep -v -e resident -e "open files" /proc/self/limits')
    $W grep -e SigBlk -e SigIgn /proc/self/status
    $W sh -c 'tty >/dev/null; echo $?; (: </dev/tty) 2>/dev/null; echo $?; test $(cut -d" " -f6 /proc/$$/stat) = $0; echo $?' $(cut -d' ' -f6 /proc/$$/stat)
    printf 'echo no interpreter; exit 42' >a=b; chmod +x a=b; $W ./a=b; echo $?
    $W sh -c 'kill -USR1 $$'; echo $?`;

  for (const [place, argv] of [
    ['without a terminal', ['bash', 'programs']],
    ['on a terminal', ['script', '-qec', 'bash programs', '/dev/null']],
  ] as const)
    it(`gives the same arguments, environment, descriptors, limits, session and exit code ${place}`, async () => {
      writeFileSync(join(cluster.directory, 'programs'), programs);

      const printed = await same(async (wrapper) => {
        const shell = start(
          wrapper,
          argv.map((word) => word.replace('programs', '../programs')),
        );
        await shell.closed;
        return shell.printed
          .replaceAll(shell.folder, 'FOLDER')
          .replace(wrapper, 'WRAPPER')
          .split(/\r?\n|\0/);
      });

      expect(printed).to.include.members(['a.b=1', 'OLD=\xff', 'three', 'five', 'sub', 'far', '0027', 'no interpreter', '42', '138']);
    });

  it('leaves the keys, the size and the job control of a terminal to the command', async () => {
    const seen = await same(async (wrapper) => {
      // `flock` would die of the keys, and its shell would take the terminal back.
      const shell = start(wrapper === flock ? `env --ignore-signal=INT,QUIT ${flock}` : wrapper, atTerminal);
      shell.type('tty >tty; $W node listener.cjs INT QUIT WINCH\n');
      const { command } = await shell.pids();
      let count = 0;
      for (const keys of ['\x03', '\x1c', 'one\n', '\x03']) {
        shell.type(keys);
        await shell.lines('seen', ++count);
      }
      spawn('stty', ['-F', shell.read('tty').trim(), 'rows', '50']);
      await shell.lines('seen', ++count);
      shell.type('\x1a');
      await until('the command to stop', () => (factsOf(command)?.isFrozen === true && shell.printed.includes('Stopped')) || undefined);
      shell.type('echo shell >>seen; fg; echo exit $? >>seen\n');
      await shell.lines('seen', ++count);
      shell.type('end\n');
      return await shell.lines('seen', ++count);
    });

    expect(seen).to.deep.equal(['INT', 'QUIT', 'read one', 'INT', 'WINCH', 'shell', 'exit 3']);
  });

  it('survives a logout under `nohup`', async () => {
    const seen = await same(async (wrapper) => {
      const shell = start(wrapper, atTerminal);
      shell.type(`echo $$ >shell; mkfifo go; nohup $W sh -c 'echo began >seen; cat go >>seen' &\n`);
      await shell.lines('seen', 1);
      const pid = Number(shell.read('shell'));
      process.kill(pid, 'SIGHUP');
      await shell.closed;
      spawn('timeout', ['20', 'sh', '-c', 'echo survived >go'], { cwd: shell.folder });
      return await shell.lines('seen', 2);
    });

    expect(seen).to.deep.equal(['began', 'survived']);
  });

  it('passes on each signal of which `flock` would die, once, whether it is for the wrapper or for its group', async () => {
    const names = ['HUP', 'USR1', 'USR2', 'QUIT', 'ALRM'];
    const shell = start(quorate(), ['sh', '-c', `exec $W node listener.cjs ${names.join(' ')} >log 2>&1`]);
    const { wrapper } = await shell.pids();
    expect(wrapper).to.equal(shell.child.pid);
    let count = 0;

    // The wrapper takes signals in order, so a second copy would show before the next one.
    for (const target of [-wrapper, wrapper])
      for (const name of names) {
        process.kill(target, `SIG${name}`);
        await shell.lines('seen', ++count);
      }
    shell.type('end\n');
    await shell.closed;

    expect(await shell.lines('seen', count)).to.deep.equal([...names, ...names]);
    expect([shell.child.exitCode, shell.read('log')]).to.deep.equal([3, '']);
  });

  it("ends what the command has left, and no other process of the caller's group, also under a hard limit", async () => {
    const script = `ulimit -m 4000000; sleep 60 >/dev/null & $W sh -c '(sleep 61 & echo $! >left)'; kill $! && echo alive`;
    const shell = start(quorate(), ['sh', '-c', script]);

    await shell.closed;

    const left = Number(shell.read('left'));
    expect(shell.printed).to.match(new RegExp(`^quorate: ended \\w+ \\(pid ${left}\\): left running .*\nalive\n$`));
    expect(factsOf(left)).to.equal(undefined);
  });
});
