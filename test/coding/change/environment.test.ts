import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  client,
  endOf,
  quorate,
  resultOf,
  shop,
  start,
  submit,
  submitNight,
  textIn,
  useWorkshop,
} from '../../support/executor/workshop.ts';
import { until } from '../../support/polling.ts';

describe('agent run --worktree: no task pays for its environment @slow', () => {
  useWorkshop();

  const waiting = (text: string) => until(text, async () => (await quorate(shop.first, 'waiting')).out.includes(text) || undefined);

  it("shows at its start why the setup fails, and keeps the task's only attempt for a new base", async () => {
    const manifest = '{"name": "shop", "lockfileVersion": 3, "packages": {}}';
    shop.commit(shop.first, { 'package.json': manifest });
    const worker = start(shop.first, 'echo ran >> "$ROOT/log"', '--setup', 'npm ci --offline --no-audit --no-update-notifier');
    await worker.says('can only install with an existing package-lock.json');
    await submit('t', { maxAttempts: 1 }).then(() => waiting('package-lock.json'));

    const base = shop.commit(shop.first, { 'package-lock.json': manifest });
    await client.tasks.retry('t', { from: 'base' });

    expect(await resultOf('t')).to.include({ base });
    expect(await shop.written('log')).to.equal('ran');
    expect(worker.log).to.not.contain(String.raw`\u000a`);
  });

  it('pauses a batch after two deaths on a failing base, and moves it to the mended one', async () => {
    const worker = start(shop.first, 'touch new; printf x >> "$ROOT/turns"', '--check', 'test -e mend', '--concurrency', '1');
    await worker.says('--check fails on the base');
    await submitNight(shop.first, 3);
    for (const id of ['night-1', 'night-2']) expect((await endOf(id)).error).to.contain('the base fails too');
    await waiting('quorate task retry --batch night --from base');
    expect(await shop.written('turns')).to.have.length(8);

    const base = shop.commit(shop.first, { mend: '' });
    const { out } = await quorate(shop.first, 'task retry --batch night --from base');

    expect(out).to.contain(base.slice(0, 12));
    for (const id of ['night-1', 'night-2', 'night-3']) expect(await resultOf(id)).to.include({ base });
  });

  it('repeats alone a check that has failed beside that of another worker, and gives each slot a port', async () => {
    // The first check holds the fixed port until another one has failed to get it.
    const check = `[ -n "$QUORATE_TASK_ID" ] || exit 0; mkdir "$ROOT/port" || { touch "$ROOT/clash"; exit 1; }
      until [ -e "$ROOT/clash" ]; do sleep 0.1; done; rmdir "$ROOT/port"`;
    for (const id of ['a', 'b']) {
      const flags = ['--id', id, '--concurrency', '1', '--check', check];
      await start(shop.first, 'echo $QUORATE_ROUND $QUORATE_PORT | tee new', ...flags).says('passes --check');
    }

    await submitNight(shop.first, 2);

    for (const id of ['night-1', 'night-2']) expect((await resultOf(id)).summary).to.match(/^1 \d{5}$/);
  });

  it('uses no attempt while the git host reports a fault of its own', async () => {
    const hook = join(shop.remote, 'hooks/pre-receive');
    writeFileSync(hook, '#!/bin/sh\necho Internal Server Error; exit 1', { mode: 0o755 });
    start(shop.first, 'echo 2 >> price.txt', '--push', 'origin', '--id', 'a');
    await submit('t', { maxAttempts: 1 }).then(() => waiting('Internal Server Error'));

    rmSync(hook);
    await quorate(shop.first, 'agent wake a');

    expect(await textIn(shop.remote, 't', 'price.txt')).to.equal('1\n2');
  });

  it('names the flag at its start if branches or worktrees have no place', async () => {
    shop.git(shop.first, 'branch', 'quorate');
    writeFileSync(`${shop.first}.work`, '');
    const elsewhere = ['--worktree-dir', join(shop.root, 'work')];
    const prefixed = ['--branch-prefix', 'agents'];
    const refusals = { '--branch-prefix': elsewhere, '--worktree-dir': prefixed, 'inside the checkout': ['--worktree-dir', 'work'] };
    for (const [why, flags] of Object.entries(refusals)) {
      const worker = start(shop.first, 'true', ...flags);
      await worker.exited;
      expect(worker.log).to.contain(why).and.not.contain('registered');
    }

    start(shop.first, 'pwd', ...elsewhere, ...prefixed);
    const { branch, summary } = await submit('t').then(() => resultOf('t'));

    expect(branch).to.match(/^agents\/t-/);
    expect(summary).to.contain(join(shop.root, 'work/t-'));
  });
});
