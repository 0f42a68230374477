// Work that a release begins, and that today's nodes and workers finish after the upgrade.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { until } from '../end-to-end/polling.ts';
import { type Build, today } from './build.ts';
import type { Run } from './programs.ts';
import { call } from './stored-data.ts';

export interface Begun {
  /** Paths of the HTTP API whose answers the upgrade must not change. */
  readonly paths: readonly string[];
  readonly finish: () => Promise<void>;
}

export type Work = (run: Run) => Promise<Begun>;

/** Runs `agent run` with these flags until `during` has ended, and then kills the worker. */
async function withAgent({ build, url, directory }: Run, flags: readonly string[], during: () => Promise<unknown>): Promise<void> {
  const agent = spawn(process.execPath, [build.executable, 'agent', 'run', '--endpoints', url, ...flags], {
    cwd: directory,
    stdio: 'ignore',
  });
  try {
    await during();
  } finally {
    if (agent.kill('SIGKILL')) await once(agent, 'exit');
  }
}

const untilTask = (url: string, id: string, field: string, value: unknown): Promise<true> =>
  until(`${field} ${String(value)} of ${id}`, async () => (await call(url, 'GET', `tasks/${id}`))[field] === value || undefined);

/** A batch with one succeeded and one dead row. Only the history has the rows, their output and their files. */
export const archivedBatch: Work = async (run) => {
  const { build, url, directory } = run;
  const table = join(directory, 'rows.csv');
  const flags = ['--id', 'clerk', '--types', 'row', '--exec'];
  const results = (by: Build) => by.run('task', 'results', '--batch', 'rows', '-o', 'csv', '--endpoints', url);
  writeFileSync(table, 'zip,city\n00037,Köln\n00074,\n');
  await call(url, 'PUT', 'queues/forgetful', { keepMs: 0, dead: { keep: 0 }, task: { maxAttempts: 1 } });
  await build.run('task', 'submit', 'row', '--from', table, '--id', 'rows', '--queue', 'forgetful', '--endpoints', url);
  await withAgent(run, [...flags, 'echo note >"$QUORATE_FILES_DIR/note.txt"; grep -o Köln'], () =>
    until('the end of the batch', async () => (await call(url, 'GET', 'batches/rows'))['endedAt'] ?? undefined),
  );
  // The deadline of a task brings the `Tick` at which a queue drops its ended tasks.
  await call(url, 'POST', 'tasks', { type: 'tick', requires: ['nobody'], deadlineMs: 1 });
  for (const id of ['rows-1', 'rows-2']) await untilTask(url, id, 'archived', true);
  const printed = await results(build);
  return {
    paths: ['batches/rows', 'batches/rows/rows', 'history?batch=rows&full=true', 'history/tasks/rows-1', 'tasks/rows-1/output'],
    finish: async () => {
      expect(await results(today))
        .to.equal(printed)
        .and.match(/00037,Köln,succeeded.*\n00074,,dead/);
      expect(await (await fetch(`${url}/v1/tasks/rows-1/files/note.txt`)).text()).to.equal('note\n');

      await today.run('batch', 'retry', 'rows', '--endpoints', url);
      await withAgent({ ...run, build: today }, [...flags, 'echo mended'], () => untilTask(url, 'rows-2', 'state', 'succeeded'));

      expect(await results(today)).to.match(/00037,Köln,succeeded,Köln.*\n00074,,succeeded,mended/);
    },
  };
};

/** Two tasks that have saved a step, a failed step and a checkpoint. One sleeps for days, the other is soon due. */
export const sleepingSteps: Work = async ({ build, url }) => {
  const effects: string[] = [];
  const withWorker = async (by: Build, during: () => Promise<unknown>): Promise<void> => {
    const { createClient, createWorker, FatalTaskError } = await by.library();
    await using client = createClient({ endpoints: [url] });
    const worker = createWorker({ client, agent: { id: 'sleeper', capabilities: [] } });
    worker.onTask('sleep', async ({ id, payload }, context) => {
      const booked = await context.step('book', () => effects.push(id) && { seat: '7ü' });
      const refusal = await context
        .step('pay', () => {
          effects.push(id);
          throw new FatalTaskError('declined');
        })
        .catch((error: unknown) => error instanceof FatalTaskError && error.message);
      if (by === build) await context.save({ page: 3 });
      await context.sleep('nap', Number(payload));
      // On a slow machine, the short sleep may end before the upgrade.
      await context.waitFor('upgraded');
      return [booked, refusal, context.saved];
    });
    await worker.start();
    try {
      await during();
    } finally {
      await worker.drain();
    }
  };
  const sleepsMs = { 'long-sleep': 3 * 86_400_000, 'short-sleep': 10_000 };
  for (const [id, payload] of Object.entries(sleepsMs)) await call(url, 'POST', 'tasks', { id, type: 'sleep', payload });
  await withWorker(build, () => Promise.all(Object.keys(sleepsMs).map((id) => untilTask(url, id, 'state', 'blocked'))));
  return {
    paths: ['tasks/long-sleep', 'tasks/long-sleep/steps'],
    finish: async () => {
      effects.length = 0;

      for (const id of Object.keys(sleepsMs)) await call(url, 'POST', `tasks/${id}/signals/upgraded`, {});
      await withWorker(today, () => untilTask(url, 'short-sleep', 'state', 'succeeded'));

      expect(await call(url, 'GET', 'tasks/short-sleep')).to.deep.include({ result: [{ seat: '7ü' }, 'declined', { page: 3 }] });
      expect(await call(url, 'GET', 'tasks/long-sleep')).to.include({ state: 'blocked' });
      expect(effects).to.deep.equal([]);
    },
  };
};

/** A change whose worker is killed after its tool has written the first of two files. Only the worktree has the file. */
export const halfDoneWorktree: Work = async (run) => {
  const { url } = run;
  const [directory, marker] = [join(run.directory, 'repository'), join(run.directory, 'begun')];
  const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: directory, encoding: 'utf8' });
  const tool = `if [ -e '${marker}' ]; then echo 2 >second; else echo 1 >first; pwd >'${marker}'; sleep 600; fi`;
  const flags = ['--worktree', '--types', 'change', '--setup', 'touch installed', '--check', 'test -e installed', '--exec', tool];
  mkdirSync(directory);
  writeFileSync(join(directory, '.gitignore'), 'installed\n');
  for (const line of ['init -q', 'config user.name test', 'config user.email test@example.org', 'add .', 'commit -qm base'])
    git(...line.split(' '));
  await call(url, 'POST', 'tasks', { id: 'change', type: 'change', payload: 'Write two files' });
  await withAgent({ ...run, directory }, flags, () => until('the first file', async () => existsSync(marker) || undefined));
  return {
    paths: [],
    finish: async () => {
      expect(existsSync(join(readFileSync(marker, 'utf8').trim(), 'first'))).to.equal(true);

      await withAgent({ ...run, build: today, directory }, flags, () => untilTask(url, 'change', 'state', 'succeeded'));

      const { branch } = (await call(url, 'GET', 'tasks/change'))['result'] as { readonly branch: string };
      expect(git('diff', '--name-status', 'HEAD', branch)).to.equal('A\tfirst\nA\tsecond\n');
    },
  };
};
