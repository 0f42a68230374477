import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type Socket, connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';

const urlOf = (name: string): string => new URL(`../../../daemon/node/faults/${name}.js`, import.meta.url).href;

/** Runs a script in a process group of its own, with a connection as file 3. Returns all that the group prints. */
async function outputOf(script: string): Promise<string> {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  const socket: Socket = connect(typeof address === 'object' ? (address?.port ?? 0) : 0, '127.0.0.1');
  await once(socket, 'connect');
  const head = `import { die, startReviver } from '${urlOf('process-faults')}';
    const order = { args: ['-p', '"revived"'], address: '127.0.0.1:0', graceMs: 0, forMs: 1 };`;
  const { stdout } = spawn(process.execPath, ['--input-type=module', '-e', head + script], {
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit', socket],
  });
  try {
    return stdout === null ? '' : await text(stdout);
  } finally {
    socket.destroy();
    server.close();
  }
}

describe('the process that starts a killed node again', function () {
  this.timeout(30_000);

  it('outlives the hangup of its terminal @slow', async () => {
    const hangUp = "process.on('SIGHUP', () => {}); process.kill(0, 'SIGHUP');";

    expect(await outputOf(`await startReviver(order, 3, new AbortController().signal); ${hangUp} die();`)).to.equal('revived\n');
  });

  it('ends, and the node is not killed, if the fault has ended meanwhile', async () => {
    const output = await outputOf('await startReviver(order, 3, AbortSignal.abort()).then(die, (error) => console.log(error.message));');

    expect(output).to.match(/^unavailable: the node is not killed[^\n]*\n$/);
  });
});
