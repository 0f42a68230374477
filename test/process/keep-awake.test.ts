import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type TaskContext, type WorkerTask, WorkerUnavailableError } from '../../src/client/index.ts';
import { keepingAwake } from '../../src/process/keep-awake.ts';
import { until } from '../support/polling.ts';

describe('executor: idle sleep', () => {
  let PATH: string;
  beforeEach(() => (PATH = mkdtempSync(join(tmpdir(), 'quorate-awake-'))));
  afterEach(() => rmSync(PATH, { recursive: true }));

  for (const [program, args] of [
    ['caffeinate', '-i cat'],
    ['systemd-inhibit', '--what=idle:sleep --who=Quorate --why=A worker has tasks cat'],
  ] as const)
    it(`is prevented by one stand-in of ${program}, from the first task until a usage limit is over`, async () => {
      symlinkSync('/bin/cat', join(PATH, 'cat'));
      writeFileSync(join(PATH, program), '#!/bin/sh\necho "$*" >>"$PATH/calls"; cat; : >"$PATH/ended"', { mode: 0o755 });
      const timers = new Set<{ readonly ms: number; readonly job: () => void }>();
      const limit = new WorkerUnavailableError('limit', { retryAfterMs: 3_600_000 });
      const handler = keepingAwake(
        ({ id }) => (id === 'limited' ? Promise.reject(limit) : Promise.resolve()),
        { PATH },
        {
          now: () => performance.now(),
          after(ms, job) {
            const timer = { ms, job };
            timers.add(timer);
            return () => void timers.delete(timer);
          },
        },
      );
      const run = async (id: string) => await handler({ id } as WorkerTask, { signal: new AbortController().signal } as TaskContext);

      await run('done');
      await run('limited').catch(() => {});
      await run('done');
      for (const { job } of timers) job();
      await until('the end of the inhibitor', () => existsSync(join(PATH, 'ended')) || undefined);

      expect(readFileSync(join(PATH, 'calls'), 'utf8')).to.equal(`${args}\n`);
      expect(
        Array.from(timers, ({ ms }) => Math.floor(ms / 60_000)),
        'one timer for all tasks',
      ).to.deep.equal([75]);
    });
});
