// The locks and watches of 1.3.0: the programs of its guide, and a lock that is held during the upgrade.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { until } from '../support/polling.ts';
import { today } from '../support/build.ts';
import type { Program, Run } from './programs.ts';
import { call } from './stored-data.ts';
import type { Work } from './unfinished-work.ts';

/** Starts the executable, which ends with the tests at the latest. */
function start({ build, url }: Run, ...args: readonly string[]) {
  const child = spawn(process.execPath, [build.executable, '--endpoints', url, ...args], { stdio: ['pipe', 'pipe', 'ignore'] });
  process.once('exit', () => child.kill());
  return { child, ended: once(child, 'exit') };
}

const untilLine = (url: string, name: string, part: 'holders' | 'waiters') =>
  until(`the ${part} of ${name}`, async () => ((await call(url, 'GET', `locks/${name}`))[part] as { readonly fence?: number }[])[0]);

const exitCodeOf = (run: Promise<unknown>): Promise<unknown> =>
  run.then(
    () => 0,
    (error: unknown) => Reflect.get(Object(error), 'code'),
  );

export const lockCommands: Program = async (run) => {
  const { build, url, name } = run;
  const env = { ...process.env, QUORATE_ENDPOINTS: url, NODE: process.execPath, QUORATE: build.executable };
  const cli = (...args: readonly string[]) => build.runIn({ env }, ...args);
  const counter = `
    count=$("$NODE" "$QUORATE" kv get ${name}) || [ $? = 3 ] || exit 1
    "$NODE" "$QUORATE" kv put ${name} $((count + 1)) --if-held ${name}:$QUORATE_LOCK_FENCE`;
  await Promise.all([1, 2].map(() => cli('lock', name, '--', 'sh', '-c', counter)));
  const leader = start(run, 'lock', name, '--value', 'http://desk:8080', '--', 'cat');
  const { fence } = await untilLine(url, name, 'holders');
  const shown = JSON.parse(await cli('lock', name, '-o', 'json')) as { readonly holders: readonly { readonly value: string }[] };
  const codes = [
    await exitCodeOf(cli('lock', name, '--wait', '0s', '--', 'true')),
    await exitCodeOf(cli('lock', name, '--slots', '2', '--', 'true')),
  ];
  leader.child.stdin.end();
  await leader.ended;
  codes.push(
    await exitCodeOf(cli('kv', 'put', name, 'late', '--if-held', `${name}:${fence}`)),
    await exitCodeOf(cli('lock', name, '--', 'sh', '-c', 'exit 7')),
  );
  const watch = start(run, 'kv', 'watch', name, '-o', 'json');
  const [line] = (await once(createInterface(watch.child.stdout), 'line')) as [string];
  watch.child.kill();
  await watch.ended;
  return { values: [await cli('kv', 'get', name), shown.holders[0]?.value, codes], shapes: { shown, watched: JSON.parse(line) } };
};

export const lockCalls: Program = async ({ build, url, name }) => {
  await using client = (await build.library()).createClient({ endpoints: [url] });
  const key = `${name}/count`;
  const increment = () =>
    client.lock(name, { waitMs: 60_000 }, async (lock) => {
      const next = Number((await client.kv.get(key, { signal: lock.signal }))?.value ?? 0) + 1;
      await client.kv.put(key, `${next}`, { ifHeld: lock });
      return next;
    });
  const counts = [await increment(), await increment()];
  const held = await client.lock(name, { value: 'here' }, () => client.locks.get(name));
  const changes = [];
  for await (const change of client.kv.watch(`${name}/`, { prefix: true })) {
    changes.push(change);
    if (change.deleted) break;
    await client.kv.delete(key);
  }
  return {
    values: [counts, changes.map((change) => (change.deleted ? 'is gone' : change.value))],
    shapes: { held, ...Object.fromEntries(changes.entries()) },
  };
};

export const pythonLocks: Program = async ({ build, url, name }) => {
  const script = `
import json, sys
from quorate import Client
url, name = sys.argv[1:]
client, key, seen = Client(url), name + "/count", []
for _ in range(2):
    with client.lock(name, wait=60, value="here") as lock:
        found = client.get(key)
        client.put(key, str(int(found.value) + 1 if found else 1), if_held=lock)
        seen.append([lock.lost, client.get_lock(name).holders[0]["value"]])
for change in client.watch_prefix(name + "/"):
    seen.append("is gone" if change.deleted else change.value)
    if change.deleted:
        break
    client.delete(key)
print(json.dumps(seen))`;
  const { stdout } = await promisify(execFile)(process.env['PYTHON'] ?? 'python3', ['-B', '-c', script, url, name], {
    cwd: join(build.root, 'sdk'),
  });
  return { values: JSON.parse(stdout) };
};

/** Two `quorate lock` of the release, a holder and a waiter. Both go on while the nodes are replaced. */
export const heldLock: Work = async (run) => {
  const { url } = run;
  const lock = (...command: readonly string[]) => start(run, 'lock', 'held', '--ttl', '1h', '--value', 'mine', '--', ...command);
  const holder = lock('cat');
  const { fence } = await untilLine(url, 'held', 'holders');
  const waiter = lock('printenv', 'QUORATE_LOCK_FENCE');
  const nextFence = text(waiter.child.stdout);
  await untilLine(url, 'held', 'waiters');
  const write = () => exitCodeOf(today.run('kv', 'put', 'fenced', 'v', '--if-held', `held:${fence}`, '--endpoints', url));
  return {
    paths: ['locks/held'],
    finish: async () => {
      expect([await write(), waiter.child.exitCode]).to.deep.equal([0, null]);

      holder.child.stdin.end();

      expect(await Promise.all([holder.ended, waiter.ended])).to.deep.equal([
        [0, null],
        [0, null],
      ]);
      expect(Number(await nextFence)).to.be.above(Number(fence));
      expect(await write()).to.equal(5);
    },
  };
};
