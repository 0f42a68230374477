// Work that a release begins, and that today's nodes and workers finish after the upgrade.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { parse } from 'csv-parse/sync';
import { freeRange } from '../../daemon/node/addresses.ts';
import { type Build, today } from '../support/build.ts';
import { saved, tableIn } from '../support/executor/workbooks.ts';
import { until } from '../support/polling.ts';
import type { Run } from './programs.ts';
import { call } from './stored-data.ts';

export interface Begun {
  /** Paths of the HTTP API whose answers the upgrade must not change. */
  readonly paths: readonly string[];
  readonly finish: () => Promise<void>;
}

export type Work = (run: Run) => Promise<Begun>;

/** Runs `agent run` with these flags until `during` has ended, and then ends the worker. */
async function withAgent(
  { build, url, directory }: Run,
  flags: readonly string[],
  during: () => Promise<unknown>,
  signal: NodeJS.Signals = 'SIGKILL',
): Promise<void> {
  const agent = spawn(process.execPath, [build.executable, 'agent', 'run', '--endpoints', url, ...flags], {
    cwd: directory,
    stdio: 'ignore',
  });
  try {
    await during();
  } finally {
    if (agent.kill(signal)) await once(agent, 'exit');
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
  const directory = join(run.directory, 'repository');
  const marker = join(run.directory, 'begun');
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

/**
 * A night of four changes. One has landed, and the landing waits for the approval of another's resolution. The third
 * is approved, and the fourth has not begun.
 */
export const halfDoneLanding: Work = async (run) => {
  const { build, url } = run;
  const remote = join(run.directory, 'shop.git');
  const directory = join(run.directory, 'shop');
  const git = (line: string, cwd = directory): string => execFileSync('git', line.split(' '), { cwd, encoding: 'utf8', stdio: 'pipe' });
  const cli = (by: Build, line: string) => by.runIn({ cwd: directory }, ...line.split(' '), '--endpoints', url);
  const tool = `if [ -n "$QUORATE_FEEDBACK_FILE" ]; then sed -i '/^[<=>|]/d' list; else sh; fi`;
  const flags = ['--worktree', '--types', 'edit', '--stdin', 'text', '--push', 'origin', '--check', 'true', '--exec', tool];
  const rows = ['echo 2 >>list', 'echo 3 >>list', 'touch third', 'touch fourth'];
  git(`init -q --bare -b main ${remote}`, run.directory);
  git(`clone -q ${remote} ${directory}`, run.directory);
  writeFileSync(join(directory, 'list'), '1\n');
  for (const line of ['user.name test', 'user.email test@example.org', 'merge.conflictStyle diff3']) git(`config ${line}`);
  for (const line of ['add .', 'commit -qm base', 'push -q origin HEAD:main']) git(line);
  const submit = (count: number) => {
    writeFileSync(join(run.directory, 'edits.txt'), rows.slice(0, count).join('\n'));
    return cli(build, `task submit edit --from ${join(run.directory, 'edits.txt')} --id night`);
  };
  await submit(3);
  await withAgent(
    { ...run, directory },
    flags,
    async () => {
      for (const id of ['night-1', 'night-2', 'night-3']) {
        await untilTask(url, id, 'state', 'succeeded');
        await cli(build, `task review ${id} --approve`);
      }
      expect(await cli(build, 'land night-1 night-2 --onto main --wait').catch(String)).to.contain('waiting for approval');
    },
    'SIGTERM',
  );
  await submit(4);
  return {
    paths: ['tasks/night-1/change', 'tasks/night-3/change'],
    finish: () =>
      withAgent(
        { ...run, build: today, directory },
        flags,
        async () => {
          const { revision } = await call(url, 'GET', 'tasks/night-2/change');
          const { landing } = await call(url, 'GET', 'tasks/night-1/change');
          await cli(today, `task review ${String(revision)} --approve`);
          await untilTask(url, (landing as { readonly id: string }).id, 'state', 'succeeded');
          await untilTask(url, 'night-4', 'state', 'succeeded');
          await cli(today, 'task review night-4 --approve');

          expect(await cli(today, 'land --batch night --onto main --wait')).to.contain('4 of 4 landed');
          expect([git('ls-tree --name-only main', remote), git('show main:list', remote)]).to.deep.equal([
            'fourth\nlist\nthird\n',
            '1\n2\n3\n',
          ]);
        },
        'SIGTERM',
      ),
  };
};

/** A workbook of which only the first row has been tried. */
export const halfDoneTable: Work = async (run) => {
  const { build, url, directory } = run;
  const table = join(directory, 'firms.xlsx');
  const flags = ['--id', 'reader', '--types', 'rate', '--exec', `echo "$QUORATE_TASK_ID" >>asked; echo '{"risk": "low"}'`];
  const command = ['task', 'submit', 'rate', '--from', table, '--id', 'firms', '--fields', 'risk: low|high', '--wait', '--endpoints', url];
  const rows = parse<Record<string, string>>(saved('libreoffice.csv'), { columns: true });
  writeFileSync(table, saved('libreoffice.xlsx'));
  await withAgent(run, flags, () => build.run(...command, '--limit', '1'), 'SIGTERM');
  return {
    paths: ['batches/firms/rows'],
    finish: async () => {
      await withAgent({ ...run, build: today }, flags, () => today.run(...command), 'SIGTERM');

      const workbook = execFileSync(process.execPath, [
        today.executable,
        'task',
        'results',
        '--batch',
        'firms',
        '-o',
        'xlsx',
        '--endpoints',
        url,
      ]);

      expect((await tableIn(workbook)).rows).to.containSubset(rows.map((row) => ({ ...row, risk: 'low' })));
      expect(readFileSync(join(directory, 'asked'), 'utf8').trim().split('\n')).to.have.members(rows.map((_, at) => `firms-${at + 1}`));
    },
  };
};

/** A machine of `quorate up` that is down, with a key, a waiting task and a detached worker. */
export const machineOfUp: Work = async ({ build, directory }) => {
  const home = join(directory, 'home');
  const place = { cwd: home, env: { PATH: process.env['PATH'], HOME: home } };
  const cli = (by: Build, line: string) => by.runIn(place, ...line.split(' '));
  const port = await freeRange(2);
  mkdirSync(home);
  try {
    await cli(build, `up --name laptop --http-port ${port} --peer-port ${port + 1}`);
    await cli(build, 'kv put colour green');
    await cli(build, 'agent run --detach --id copier --types copy --exec cat');
    await cli(build, 'task submit nobody --id waiting');
  } finally {
    await cli(build, 'down');
  }
  return {
    paths: [],
    finish: async () => {
      try {
        await cli(today, 'up');
        await cli(today, 'upgrade finish');

        expect(await cli(today, 'kv get colour')).to.contain('green');
        expect(await cli(today, 'task get waiting')).to.contain('pending');
        expect(JSON.parse(await cli(today, 'task submit copy --payload 7 --wait -o json'))).to.include({ result: 7, agent: 'copier' });
      } finally {
        await cli(today, 'down');
      }
    },
  };
};
