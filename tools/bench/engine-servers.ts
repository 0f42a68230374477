import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { chownSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { benchFolder } from '../../daemon/bench/bench-folder.ts';
import { exitOf } from '../../daemon/bench/loops.ts';
import { usageError } from '../../daemon/cli/errors.ts';
import { freeRange } from '../../daemon/node/addresses.ts';
import { type EngineAddress, onceServed } from './engine-jobs.ts';

// The servers of the peers in `bench engines`. Both sync to disk by default.

type Measure<T> = (address: EngineAddress) => Promise<T>;

const execute = promisify(execFile);
const packages = { restate: ['@restatedev/restate-server', '@restatedev/restate-sdk'], dbos: ['@dbos-inc/dbos-sdk'] };
/** Debian and Ubuntu keep the programs of each version here, outside of `PATH`. */
const postgresRoot = '/usr/lib/postgresql';
/** The ids of a user without rights. PostgreSQL refuses to run as root. */
const unprivileged = { uid: 65_534, gid: 65_534 };

/** @throws CliError if the peer is not installed. */
export function checkPeer(peer: keyof typeof packages, peers: string): void {
  if (!packages[peer].every((name) => existsSync(join(peers, 'node_modules', name))))
    throw usageError(`${peer} is not installed in ${peers}`, `npm install --ignore-scripts --prefix ${peers} ${packages[peer].join(' ')}`);
  if (peer === 'dbos' && !existsSync(postgresRoot))
    throw usageError(`dbos needs PostgreSQL in ${postgresRoot}`, 'apt-get install postgresql');
}

/** Three nodes with four partitions. Two nodes store each record. */
export const withRestate = <T>(peers: string, measure: Measure<T>): Promise<T> =>
  withServers('SIGKILL', async (cwd, servers) => {
    const program = join(peers, `node_modules/@restatedev/restate-server-${process.platform}-${process.arch}/bin/restate-server`);
    const nodes = [0, 1, 2];
    const workerPort = await freeRange(10);
    const offsets = { fabric: 1, admin: 4, ingress: 7 };
    const at = (role: keyof typeof offsets, node: number): string => `127.0.0.1:${workerPort + offsets[role] + node}`;
    for (const node of nodes) {
      const settings = {
        'node-name': `node-${node}`,
        'auto-provision': node === 0,
        'default-replication': 2,
        'default-num-partitions': 4,
        'disable-telemetry': true,
        'log-filter': 'warn',
        'bind-address': at('fabric', node),
        'advertised-address': `http://${at('fabric', node)}`,
        'metadata-client.addresses': nodes.map((each) => `http://${at('fabric', each)}`),
        'admin.bind-address': at('admin', node),
        'ingress.bind-address': at('ingress', node),
      };
      const lines = Object.entries(settings).map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`);
      writeFileSync(join(cwd, `node-${node}.toml`), lines.join(''));
      servers.push(spawn(program, ['--config-file', `node-${node}.toml`], { cwd, stdio: 'ignore' }));
    }
    return await measure({
      engine: 'restate',
      peers,
      admin: `http://${at('admin', 0)}`,
      ingress: `http://${at('ingress', 0)}`,
      workerPort,
    });
  });

/** One server with default settings. After SIGQUIT it ends its own children. */
export const withPostgres = <T>(peers: string, measure: Measure<T>): Promise<T> =>
  withServers('SIGQUIT', async (cwd, servers) => {
    const programs = join(postgresRoot, String(Math.max(...readdirSync(postgresRoot).map(Number))), 'bin');
    const port = String(await freeRange(1));
    const user = process.getuid?.() === 0 ? unprivileged : undefined;
    if (user !== undefined) chownSync(cwd, user.uid, user.gid);
    await execute(join(programs, 'initdb'), ['--auth=trust', '--username=bench', 'data'], { cwd, ...user });
    servers.push(spawn(join(programs, 'postgres'), ['-D', 'data', '-k', cwd, '-p', port], { cwd, ...user, stdio: 'ignore' }));
    await onceServed(() => execute(join(programs, 'pg_isready'), ['--host=127.0.0.1', `--port=${port}`]));
    return await measure({ engine: 'dbos', peers, database: `postgresql://bench:unused@127.0.0.1:${port}/bench` });
  });

/** Gives `use` a temporary folder. Afterwards, ends the servers that `use` has added to the list. */
async function withServers<T>(signal: NodeJS.Signals, use: (directory: string, servers: ChildProcess[]) => Promise<T>): Promise<T> {
  const servers: ChildProcess[] = [];
  const end = (): void => servers.forEach((server) => server.kill(signal));
  const { directory, remove } = benchFolder(end);
  try {
    return await use(directory, servers);
  } finally {
    end();
    await Promise.all(servers.map((server) => exitOf(server)));
    await remove();
  }
}
