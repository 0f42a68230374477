import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { Daemons } from '../../support/processes/daemons.ts';
import { putKey, until } from '../../support/polling.ts';
import { executable, inProcess } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

/** Runs a program whose stderr is a terminal that takes no output, as after Ctrl-S. */
const withStoppedTerminal = `
import os, pty, sys, termios
master, terminal = pty.openpty()
termios.tcflow(terminal, termios.TCOOFF)
os.set_inheritable(master, True)
os.dup2(terminal, 2)
os.execv(sys.argv[1], sys.argv[1:])`;

describe('end to end: the log of a node', function () {
  this.timeout(90_000);
  let daemons: Daemons;
  let port: number;

  beforeEach(async () => {
    daemons = new Daemons();
    port = await freePorts(3);
    await inProcess('cluster', 'init', '--nodes', '1', '--dir', daemons.directory, '--http-port', `${port}`, '--peer-port', `${port + 1}`);
  });

  afterEach(() => daemons.down());

  it('does not stop the node if its terminal takes no output', async () => {
    const start = [process.execPath, executable, 'start', '--data-dir', join(daemons.directory, 'node-1')];
    const node = spawn(process.env['PYTHON'] ?? 'python3', ['-c', withStoppedTerminal, ...start], { stdio: 'ignore' });
    const ended = once(node, 'exit');
    try {
      await Promise.race([putKey(`http://127.0.0.1:${port}`, 'key', 'value'), ended]);
      node.kill('SIGTERM');

      expect(await ended).to.deep.equal([0, null]);
    } finally {
      node.kill('SIGKILL');
    }
  });

  it('warns if the members know the node by a port that was never its own', async () => {
    rmSync(join(daemons.directory, 'node-1', 'addresses'), { force: true });
    daemons.start('node-1', ['--peer-port', `${port + 2}`]);

    const lines = (): string[] => readFileSync(join(daemons.directory, 'node-1.log'), 'utf8').split('\n');
    const warning = await until('the warning', () => lines().find((line) => line.includes('unless those are forwarded')));

    expect(warning).to.include(`127.0.0.1:${port + 1}`);
  });
});
