import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { startBrowser } from '../../test/support/dashboard/browser.ts';

export interface SearchFlags {
  readonly agents: number;
  readonly votes: number;
  readonly keys: number;
}

const rounds = 3;
const voteKind = 'routine';

/** Sends the numbers below `count` in parts of `size`, one part after the other. */
async function inParts(count: number, size: number, send: (numbers: number[]) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < count; from += size) await send(Array.from({ length: Math.min(size, count - from) }, (_, at) => from + at));
}

async function fill(url: string, { agents, votes, keys }: SearchFlags): Promise<void> {
  const send = async (method: string, path: string, body: unknown): Promise<void> => {
    const answer = await fetch(`${url}/v1/${path}`, {
      method,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${method} ${path}: ${text}`);
  };
  // Each needle is the last that a search examines.
  const voteOf = (at: number) => ({ subject: at === 0 ? 'vote-needle' : `vote-${at}`, kind: voteKind, wait: 60_000, timeoutMs: 60_000 });
  const keyOf = (at: number) => ({ key: at === 0 ? 'key-needle' : `key-${at}`, value: 'v' });
  const register = (at: number) =>
    send('PUT', `agents/agent-${at === 0 ? 'needle' : at}`, { capabilities: [at === 0 ? 'gpu' : 'cpu'], ttlMs: 300_000 });
  await inParts(votes, 100, (numbers) => send('POST', 'votes', numbers.map(voteOf)));
  await inParts(keys, 1000, (numbers) =>
    Promise.all(
      Object.values(Object.groupBy(numbers, (at) => Math.floor(at / 50))).map((some = []) =>
        send('POST', 'txn', { changes: some.map(keyOf) }),
      ),
    ),
  );
  await inParts(agents, 200, (numbers) => Promise.all(numbers.map(register)));
}

async function medianMs(run: () => Promise<number>): Promise<number> {
  const times: number[] = [];
  for (let round = 0; round < rounds; round++) times.push(await run());
  return Math.round(times.toSorted((a, b) => a - b)[Math.floor(rounds / 2)] ?? 0);
}

/**
 * The time until an open dashboard shows one thing among many, beside that of its command. No command searches by a
 * part of a name, so such a search stands beside one page of the command's list.
 */
export const benchSearch = (flags: SearchFlags, { executable }: Context) =>
  withOwnCluster(
    executable,
    4,
    async ([url = '']) => {
      await fill(url, flags);
      const searches = [
        { path: 'agents?all=gpu', shows: 'agent-needle', command: ['agent', 'query', '--all', 'gpu'] },
        { path: 'agents?search=needle', shows: 'agent-needle', command: ['agent', 'list', '--limit', '1000'] },
        { path: 'decisions?search=needle', shows: 'vote-needle', command: ['vote', 'list', '--limit', '1000'] },
        { path: 'keys?prefix=key-n', shows: 'key-needle', command: ['kv', 'list', '--prefix', 'key-n'] },
        { path: 'keys?search=needle', shows: 'key-needle', command: ['kv', 'list', '--limit', '1000'] },
        { path: 'search?search=needle', shows: 'vote-needle', command: ['vote', 'list', '--limit', '1000'] },
      ];
      await using browser = await startBrowser();
      const page = await browser.newPage();
      const figures = [];
      for (const { path, shows, command } of searches) {
        const pageMs = await medianMs(async () => {
          await page.goto(`${url}/ui/#/schedules`);
          await page.getByText('No schedules').waitFor();
          const beganMs = performance.now();
          await page.goto(`${url}/ui/#/${path}`);
          await page.getByRole('link', { name: shows }).waitFor();
          return performance.now() - beganMs;
        });
        const commandMs = await medianMs(async () => {
          const beganMs = performance.now();
          await promisify(execFile)(process.execPath, [executable, ...command, '--endpoints', url]);
          return performance.now() - beganMs;
        });
        figures.push({ page: path, pageMs, command: command.join(' '), commandMs });
      }
      return figures;
    },
    ['--votes-auto-approve', voteKind],
  );
