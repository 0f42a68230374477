import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as z from 'zod';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import { freeRange } from '../node/addresses.ts';
import { benchFolder } from './bench-folder.ts';
import { GrpcClient } from './grpc.ts';
import { HttpCalls } from './http-calls.ts';
import type { Target } from './loads.ts';
import { exitOf } from './loops.ts';

/** Without other variables, because etcd reads settings from them. */
const pathOf = (env: Context['env']): NodeJS.ProcessEnv => ({ PATH: env['PATH'] });

/** @throws CliError if etcd is not installed. */
export async function checkEtcd(env: Context['env']): Promise<void> {
  await promisify(execFile)('etcd', ['--version'], { env: pathOf(env) }).catch((cause: unknown) => {
    throw new CliError(exitCodes.usage, 'there is no etcd on the PATH', 'install it, on Debian the package etcd-server', { cause });
  });
}

/** Runs a measurement on a new etcd cluster with default settings on loopback, and removes it afterwards. */
export async function withEtcd<T>(
  nodes: number,
  { env, interrupt }: Pick<Context, 'env' | 'interrupt'>,
  measure: (target: Target, pids: readonly number[]) => Promise<T>,
): Promise<T> {
  const servers: ChildProcess[] = [];
  const kill = (): void => {
    for (const server of servers) server.kill('SIGKILL');
  };
  const { directory, remove } = benchFolder(kill);
  const log = await open(join(directory, 'log'), 'a');
  const firstPort = await freeRange(2 * nodes);
  const members = Array.from({ length: nodes }, (_, i) => ({
    name: `node-${i}`,
    client: `http://127.0.0.1:${firstPort + i}`,
    peer: `http://127.0.0.1:${firstPort + nodes + i}`,
  }));
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join(',');
  for (const { name, client, peer } of members) {
    const own = ['--name', name, '--data-dir', name, '--initial-cluster', cluster];
    const clientUrls = ['--listen-client-urls', client, '--advertise-client-urls', client];
    const peerUrls = ['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer];
    // In a process group of its own, so that Ctrl-C reaches only this process, which then ends the servers.
    const options = { cwd: directory, env: pathOf(env), detached: true };
    servers.push(spawn('etcd', [...own, ...clientUrls, ...peerUrls], { ...options, stdio: ['ignore', log.fd, log.fd] }));
  }
  try {
    const lost = Promise.race(servers.map(exitOf)).then(async () => {
      const lastLine = (await readFile(join(directory, 'log'), 'utf8')).trimEnd().split('\n').at(-1) ?? '';
      throw new CliError(exitCodes.error, `an etcd server has ended: ${lastLine}`);
    });
    const urls = members.map(({ client }) => client);
    const pids = servers.flatMap(({ pid }) => pid ?? []);
    return await Promise.race([lost, leaderOf(urls, interrupt).then((leader) => measure(etcdTarget(leader), pids))]);
  } finally {
    kill();
    await Promise.all(servers.map(exitOf));
    await log.close();
    await remove();
  }
}

const statusSchema = z.object({ header: z.object({ member_id: z.string() }), leader: z.string().optional() });

/** Waits for an election, and returns the URL of the leader. */
async function leaderOf(urls: readonly string[], interrupt: AbortSignal): Promise<string> {
  for (;;) {
    for (const url of urls) {
      const asked = fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}', signal: interrupt });
      const status = statusSchema.safeParse(await asked.then((response) => response.json()).catch(() => undefined));
      if (status.data?.leader !== undefined && status.data.leader === status.data.header.member_id) return url;
    }
    await pause(50, interrupt);
    if (interrupt.aborted) throw interrupted();
  }
}

/** Lease ids of locks begin here, above those of the heartbeat load. */
const firstLockLease = 1_000_000;

/** Calls to the leader, which costs etcd the least. */
function etcdTarget(leader: string): Target {
  const grpc = new GrpcClient(leader);
  const watchers: GrpcClient[] = [];
  const unwatch = (): void => {
    for (const watcher of watchers.splice(0)) watcher.close();
  };
  const http = new HttpCalls(leader);
  const lockers: GrpcClient[] = [];
  const beats: ((isOk: boolean) => void)[] = [];
  const beat = grpc.stream('etcdserverpb.Lease/LeaseKeepAlive', () => beats.shift()?.(true));
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  return {
    put: (key, value, done) => grpc.call('etcdserverpb.KV/Put', { 1: key, 2: value }, done),
    get: (key, done) => grpc.call('etcdserverpb.KV/Range', { 1: key }, done),
    putOverHttp: (key, value, done) => http.call('POST', '/v3/kv/put', { key: base64(key), value: base64(value) }, done),
    register: (i) =>
      new Promise((resolve) => {
        grpc.call('etcdserverpb.Lease/LeaseGrant', { 1: 300, 2: i + 1 }, () => resolve());
      }),
    heartbeat: (i, done) => {
      beats.push(done);
      beat({ 1: i + 1 });
    },
    watch: (key, onChange) => {
      const connection = new GrpcClient(leader);
      watchers.push(connection);
      let answers = 0;
      // The first answer says that the watch exists. It begins with the first revision, so it misses nothing.
      const watch = connection.stream('etcdserverpb.Watch/Watch', () => {
        if (answers++ > 0) onChange();
      });
      watch({ 1: { 1: key, 3: 1 } });
    },
    putAll: (keys, done) => grpc.call('etcdserverpb.KV/Txn', { 2: keys.map(({ key, value }) => ({ 2: { 1: key, 2: value } })) }, done),
    watchPrefix: (prefix, last, onLast) => {
      const connection = new GrpcClient(leader);
      watchers.push(connection);
      // An answer ends with the value of its last event.
      const watch = connection.stream('etcdserverpb.Watch/Watch', (bytes, end) => {
        if (bytes.toString('latin1', end - last.length, end) === last) onLast();
      });
      watch({ 1: { 1: prefix, 2: `${prefix}~`, 3: 1 } });
    },
    unwatch,
    locker: async (i) => {
      const connection = (lockers[i] ??= new GrpcClient(leader));
      const lease = firstLockLease + i;
      // An earlier measurement may have made the lease already.
      await new Promise((resolve) => connection.call('etcdserverpb.Lease/LeaseGrant', { 1: 36_000, 2: lease }, resolve));
      // The key that `Lock` answers is the lock's name and the lease.
      const unlock = { 1: `bench/${lease.toString(16)}` };
      return (done) =>
        connection.call('v3lockpb.Lock/Lock', { 1: 'bench', 2: lease }, (isOk) =>
          isOk ? connection.call('v3lockpb.Lock/Unlock', unlock, done) : done(false),
        );
    },
    close: () => {
      unwatch();
      for (const connection of lockers) connection.close();
      grpc.close();
      http.close();
    },
  };
}
