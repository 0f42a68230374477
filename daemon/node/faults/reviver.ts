import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { holdsFiles } from '../../../src/process/process-list.ts';
import { checkFree } from '../addresses.ts';
import type { Revival } from './process-faults.ts';

// A process that a node starts before it kills itself. It holds the connection of the fault's request, and starts the
// node again when that closes or the time is over. systemd and containers end it with the node, and restart that.

const { args, address, graceMs, forMs }: Revival & { readonly forMs: number } = JSON.parse(process.argv[2] ?? '');

// A node that is the command of `ssh -t` or of a tmux window hangs up its terminal when it dies.
process.on('SIGHUP', () => {});
const node = process.ppid;
process.send?.('ready');
await once(process, 'disconnect');
// A dying process closes its files one by one. Its port is free only once it has gone.
while (process.ppid === node || holdsFiles(node)) await pause(5);
const connection = new Socket({ fd: 3, readable: true });
const closed = new Promise((resolve) => connection.once('data', resolve).once('close', resolve).on('error', resolve));
await Promise.all([pause(graceMs), Promise.race([closed, pause(forMs, undefined, { ref: false })])]);
const isDown = await checkFree([address]).then(
  () => true,
  () => false,
);
if (isDown) spawn(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit'] }).unref();
connection.destroy();
