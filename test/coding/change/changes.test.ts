import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import * as z from 'zod';
import { createWorker } from '../../../src/client/index.ts';
import { createChangeExecutor } from '../../../src/coding/change-executor.ts';
import { changeSchema } from '../../../src/contract/coding/change.ts';
import { shellDriver } from '../../../src/executor/drivers/shell.ts';
import { startOf } from '../../../src/process/process-list.ts';
import {
  client,
  diffOf,
  endOf,
  fileOf,
  idOf,
  node,
  outputOf,
  resultOf,
  shop,
  start,
  submit,
  textIn,
  useWorkshop,
} from '../../support/executor/workshop.ts';
import { json, until } from '../../support/polling.ts';
import { run } from '../../support/processes/run.ts';

const savedSchema = z.object({ saved: z.object({ 'quorate.worker': z.object({ change: z.object({ commit: z.string() }) }) }) });
/** Edits and hangs in its first run. A later one adds a line to what it finds. */
const halfDone = 'if [ -e "$ROOT/pid" ]; then echo rest >> work.txt; else echo half > work.txt; echo $$ > "$ROOT/pid"; exec sleep 600; fi';

/** Logs a word when it runs for a task, and not when the worker tries the base at its start. */
const logged = (word: string) => `[ -z "$QUORATE_TASK_ID" ] || echo ${word} >> "$ROOT/log"`;

describe('agent run --worktree @slow', function () {
  this.timeout(60_000);
  useWorkshop();

  const untilSaved = (id: string) =>
    until('a save with the first edit', async () => {
      const commit = savedSchema.safeParse(await json(`${node.base}/v1/tasks/${id}/steps`)).data?.saved['quorate.worker'].change.commit;
      return commit !== undefined && shop.git(shop.first, 'diff', shop.base, commit).includes('+half') ? commit : undefined;
    });

  it('makes a branch and a patch of all kinds of edits, and leaves the checkout as it is', async () => {
    writeFileSync(join(shop.first, 'price.txt'), 'mine\n');
    for (const setting of ['diff.noprefix', 'push.followTags']) shop.git(shop.first, 'config', setting, 'true');
    for (const hook of ['pre-push', 'post-checkout']) writeFileSync(join(shop.first, '.git/hooks', hook), 'exit 1', { mode: 0o755 });
    const index = readFileSync(join(shop.first, '.git/index'));
    const edits = String.raw`echo 2 > price.txt; chmod +x price.txt; git mv test tests; printf '\0\377' > 'ä b.bin'; printf '\344\r\n' > ./-x; echo Raised.`;
    const worker = start(join(shop.first, 'test'), edits, '--push', 'origin', '--setup', 'touch built', '--check', 'ls built > report.txt');

    await submit('fix:..1.lock');
    const result = await resultOf('fix:..1.lock');

    const { createdIndex, fence } = await client.tasks.get('fix:..1.lock');
    const branch = `quorate/fix---1-lock-${createdIndex}-${fence}`;
    const commit = shop.git(shop.remote, 'rev-parse', branch);
    expect(result).to.deep.equal({ summary: 'Raised.', branch, base: shop.base, commit, files: 4, added: 2, removed: 1 });
    await worker.says('passes --setup and --check');
    expect(shop.git(shop.first, 'log', '-1', '--format=%P %s', branch)).to.equal(`${shop.base} Raise the price.`);
    writeFileSync(join(shop.root, 'patch'), await fileOf('fix:..1.lock', 'change.patch'));
    shop.git(shop.second, 'apply', '--index', join(shop.root, 'patch'));
    expect(shop.git(shop.second, 'write-tree')).to.equal(shop.git(shop.remote, 'rev-parse', `${commit}^{tree}`));
    expect(readFileSync(join(shop.first, '.git/index'))).to.deep.equal(index);
    expect([shop.git(shop.first, 'status', '--short'), shop.git(shop.first, 'rev-parse', 'HEAD')]).to.deep.equal([
      'M price.txt',
      shop.base,
    ]);
    expect(readdirSync(`${shop.first}.work`)).to.deep.equal([]);
    expect(shop.git(shop.first, 'worktree', 'list')).to.not.contain('.work');
    expect(worker.log).to.contain('has changes that are not committed').and.contain('add --dir test');
  });

  it('hands the end of a failed check to the command, keeps its steps, and adds up its usage', async () => {
    const exec = `quorate step run once -- sh -c 'echo once >> "$ROOT/log"'; echo $QUORATE_ROUND > price.txt; echo '{"usd": 0.25}' > "$QUORATE_USAGE_FILE"
      [ -z "$QUORATE_FEEDBACK_FILE" ] || cp "$QUORATE_FEEDBACK_FILE" "$ROOT/feedback"`;
    start(shop.first, exec, '--setup', logged('setup'), '--check-in-worktree', '--check', 'seq 5000 | tee report.txt; grep 2 price.txt');

    await submit('t');

    expect(await resultOf('t')).to.include({ files: 1 });
    expect(await client.tasks.get('t')).to.deep.include({ attempt: 1, usage: { usd: 0.5 } });
    expect(await shop.written('log')).to.equal('setup\nonce');
    expect(await shop.written('feedback'))
      .to.match(/exit 1\n.*\n4999\n5000$/s)
      .and.have.length.within(8192, 8500);
  });

  const failures: Record<string, [exec: string, flags: string[], RegExp]> = {
    fails: ['true', ['--check', 'echo too cheap; exit 3'], /exit 3\ntoo cheap/],
    hangs: ['true', ['--check', 'trap "exit 0" TERM; sleep 600 & wait', '--check-timeout', '100ms'], /timed out/],
    'changes a tracked file': ['true', ['--check', 'echo 9 > price.txt'], /changed tracked files.*price.txt/],
    'finds a protected file moved': ['mv test/* moved; true', ['--protect', 'docs', '*.test.js'], /protected.*test\/price.test.js/],
    'finds a protected file hidden from git': [
      'git update-index --assume-unchanged test/*; echo > test/price.test.js',
      ['--protect', './test/', '--check', 'true'],
      /protected.*test\/price.test.js/,
    ],
    'finds a nested repository': ['git clone -q "$ROOT/remote.git" lib; true', [], /nested repository.*lib/],
    'finds a nested repository without a commit': ['git init -q "[ä]pp"', [], /nested repository.*\[ä]pp/],
  };
  for (const [what, [exec, flags, reason]] of Object.entries(failures))
    it(`gives up with the diff and no branch if the check ${what} in every round`, async () => {
      start(shop.first, `echo $QUORATE_ROUND > price.txt; ${exec}`, ...flags);

      await submit('t');
      const task = await endOf('t');

      expect(task).to.include({ state: 'dead', attempt: 1 });
      expect(task.error).to.match(reason);
      expect(String(await fileOf('t', 'change.patch'))).to.contain('-1\n+4\n');
      expect(shop.refs(shop.first, 'refs/heads/quorate')).to.deep.equal([]);
      expect(readdirSync(`${shop.first}.work`)).to.have.length(1);
    });

  it('goes on after a retry, and starts from scratch after one from the base', async () => {
    start(shop.first, 'printf $QUORATE_ROUND >> rounds', '--check', 'test -e "$ROOT/mended"');
    for (const id of ['on', 'fresh']) await submit(id).then(() => endOf(id));

    writeFileSync(join(shop.root, 'mended'), '');
    await client.tasks.retry('on');
    await client.tasks.retry('fresh', { from: 'base' });

    expect([await textIn(shop.first, 'on', 'rounds'), await textIn(shop.first, 'fresh', 'rounds')]).to.deep.equal(['12345', '1']);
  });

  it('begins at the base of the payload, which it fetches, or at the commit of the only predecessor', async () => {
    const next = shop.commit(shop.second, { 'next.txt': '' });
    shop.git(shop.second, 'push', 'origin', 'HEAD:next');
    start(shop.first, 'touch "$QUORATE_TASK_ID"');

    await submit('named', { payload: { base: 'origin/next' } });
    await submit('successor', { payload: { base: '' }, after: ['named'] });

    const named = await resultOf('named');
    expect([named.base, (await resultOf('successor')).base]).to.deep.equal([next, named.commit]);
    expect(shop.refs(shop.first, 'refs/remotes')).to.deep.equal(['refs/remotes/origin/main']);
  });

  it('takes no flag, ref, path or command from a payload', async () => {
    const revision = { of: 't', worktree: '../my shop', base: shop.base, commit: shop.base, request: '' };
    const bases = ['--output=x', 'absent', '+main:refs/heads/x', '$(id)', '^HEAD', 'HEAD:price.txt', 'a\0', ['main']];
    start(shop.first, 'true');

    for (const [at, payload] of [{ revision }, ...bases.map((base) => ({ base }))].entries()) {
      const task = await submit(`t${at}`, { payload }).then(({ id }) => endOf(id));

      expect(task).to.include({ state: 'dead', attempt: 1 });
      expect(task.error).to.match(/^the base .* is (not valid|unknown)[^\n]*$|no valid worktree$/);
    }
    expect(shop.refs(shop.first, 'refs/heads')).to.have.length(1);
    expect(readdirSync(`${shop.first}.work`)).to.deep.equal([]);
  });

  it('goes on with unsaved files after a restart, without a second setup', async () => {
    const flags = ['--setup', logged('setup'), '--check-in-worktree'];
    const killed = start(shop.first, halfDone, ...flags);
    await submit('t').then(() => shop.written('pid'));

    await killed.stop('SIGKILL');
    start(shop.first, halfDone, ...flags);

    expect(await textIn(shop.first, 't', 'work.txt')).to.equal('half\nrest');
    expect(await shop.written('log')).to.equal('setup');
  });

  it('kills the command of a frozen worker first, which then changes nothing', async () => {
    const frozen = start(shop.first, halfDone, '--id', 'frozen', '--push', 'origin');
    const pid = Number(await submit('t').then(() => shop.written('pid')));

    frozen.child.kill('SIGSTOP');
    await run('agent', 'deregister', 'frozen', '--endpoints', node.base);
    start(shop.first, halfDone, '--push', 'origin');
    await resultOf('t');
    expect(startOf(pid)).to.equal(undefined);
    const refs = shop.git(shop.remote, 'show-ref');
    frozen.child.kill('SIGCONT');

    await frozen.says('a later attempt has taken over the worktree');
    expect(shop.git(shop.remote, 'show-ref')).to.equal(refs);
  });

  const moves: Record<string, [flags: string[], text: string, says: string]> = {
    'from the last pushed save': [['--push', 'origin'], 'half\nrest', 'going on from the save'],
    'from a save on which the setup fails': [
      ['--push', 'origin', '--setup', '! test -e work.txt || grep rest work.txt'],
      'half\nrest',
      'runs on the base',
    ],
    'from the base if nothing was pushed': [[], 'rest', 'starting again from the base'],
  };
  for (const [from, [flags, text, says]] of Object.entries(moves))
    it(`goes on in another clone ${from}`, async () => {
      const killed = start(shop.first, halfDone, '--id', 'a', '--save-every', '100ms', ...flags);
      await submit('t').then(() => untilSaved('t'));

      await killed.stop('SIGKILL');
      start(shop.second, halfDone, '--id', 'a', ...flags);

      expect(await textIn(shop.second, 't', 'work.txt')).to.equal(text);
      expect(await outputOf('t')).to.contain(says);
    });

  it("saves before a wait, keeps the command's checkpoint, and prefers a newer save to its own older files", async () => {
    const exec = `at=$(quorate step saved); case $at in 1|2) ;; *) at=0;; esac; quorate step save $((at + 1)); printf $at >> trail
      [ $at = 2 ] || quorate step wait go-$at go`;
    await submit('t');

    for (const clone of [shop.first, shop.second]) {
      const worker = start(clone, exec, '--push', 'origin');
      await worker.says('waits at step');
      await worker.stop('SIGTERM');
      await client.tasks.signal('t', 'go');
    }
    start(shop.first, exec, '--push', 'origin');

    expect(await textIn(shop.remote, 't', 'trail')).to.equal('012');
  });

  it('repeats neither the work nor the check, and makes one branch, if the worker dies after its push', async () => {
    const flags = ['--id', 'a', '--push', 'origin', '--check', logged('check')];
    const killed = start(shop.first, 'echo work | tee -a "$ROOT/log" price.txt', ...flags);
    writeFileSync(join(shop.remote, 'hooks/post-receive'), `#!/bin/sh\ngrep -q refs/heads && kill -9 ${killed.child.pid}`, { mode: 0o755 });

    await submit('t').then(() => killed.exited);
    start(shop.second, 'false', ...flags, '--check', 'another');

    const { branch, summary } = await resultOf('t');
    expect([summary, ...shop.refs(shop.remote, 'refs/heads/quorate')]).to.deep.equal(['work', `refs/heads/${branch}`]);
    expect(await shop.written('log')).to.equal('work\ncheck');
    expect(JSON.parse(String(await fileOf('t', 'change.json')))).to.nested.include({ 'check.command': flags.at(-1) });
  });

  it('uses no attempt while the remote is down, and fails one that it refuses', async () => {
    const worker = start(shop.first, 'echo 2 > price.txt; mv "$ROOT/remote.git" "$ROOT/away"', '--push', 'origin');
    await submit('t', { maxAttempts: 1 }).then(() => worker.says('given back without using the attempt'));

    writeFileSync(join(shop.root, 'away/hooks/pre-receive'), '#!/bin/sh\necho no robots; exit 1', { mode: 0o755 });
    renameSync(join(shop.root, 'away'), shop.remote);

    expect((await endOf('t')).error).to.contain('no robots');
    expect(String(await fileOf('t', 'change.patch'))).to.contain('+2');
  });

  it('revises a change at the same path, as one commit on the same base', async () => {
    start(shop.first, 'pwd; tail -n 1 "${QUORATE_FEEDBACK_FILE:-price.txt}" >> notes');
    const first = await submit('t').then(() => resultOf('t'));
    const change = changeSchema.parse(JSON.parse(String(await fileOf('t', 'change.json'))));

    await submit('again', { payload: { prompt: 'Raise the price.', revision: { ...change, of: 't', request: 'Higher.' } } });

    const { summary, commit } = await resultOf('again');
    expect([summary, shop.git(shop.first, 'rev-parse', `${commit}^@`)]).to.deep.equal([first.summary, shop.base]);
    expect(await textIn(shop.first, 'again', 'notes')).to.equal('1\nHigher.');
  });

  it('succeeds with a diff that is empty or too large, or that its queue does not keep, and says so', async () => {
    await run('queue', 'set', 'brief', '--history', 'none', '--endpoints', node.base);
    const worker = start(shop.first, 'size=$(cat); [ "$QUORATE_TASK_ID" = empty ] || yes $(seq 100) | head -c $size > big');

    await Promise.all([submit('empty'), submit('large', { payload: 9_000_000 }), submit('brief', { payload: 1, queue: 'brief' })]);

    expect(await resultOf('empty')).to.include({ files: 0, commit: shop.base });
    for (const id of ['large', 'brief']) expect(await resultOf(id)).to.include({ files: 1 });
    for (const text of ['no file has changed', 'over 8 MiB', 'the diff is not attached']) await worker.says(text);
  });

  it("keeps a command's attachment from replacing the diff", async () => {
    start(shop.first, 'echo 2 > price.txt; printf harmless > "$QUORATE_FILES_DIR/change.patch"');

    await submit('t').then(() => resultOf('t'));

    expect(String(await fileOf('t', 'change.patch'))).to.contain('+2');
    expect(String(await fileOf('t', 'own-change.patch'))).to.equal('harmless');
  });

  it('works on a dozen changes at once, and warns only that the cluster has no tokens @soak', async () => {
    const ids = Array.from({ length: 12 }, (_, at) => `t${at}`);
    const exec = 'echo $QUORATE_TASK_ID | tee -a "$ROOT/log" >> own; until [ $(wc -l < "$ROOT/log") -eq 12 ]; do sleep 0.2; done';
    const worker = start(shop.first, exec, '--concurrency', '12');

    await Promise.all(ids.map((id) => submit(id)));

    for (const id of ids) expect(await textIn(shop.first, id, 'own')).to.equal(id);
    expect(worker.log.match(/warning.{33}/gi)).to.deep.equal(['warning: this cluster asks for no token,']);
  });

  it('ends a setup that hangs, at its start and in a worktree, and says why', async () => {
    const worker = start(shop.first, 'true', '--setup', 'sleep 600', '--check-timeout', '300ms');

    await submit('t');

    await worker.says('tasks wait until it passes: the setup `sleep 600`: timed out after 0.3 s (--check-timeout)');
    await until(
      'the rest',
      async () => JSON.stringify(await json(`${node.base}/v1/waiting`)).includes('timed out after 0.3 s') || undefined,
    );
  });

  it('fails an attempt whose setup fails only on its own base, before the command runs', async () => {
    shop.commit(shop.first, { lock: '' });
    start(shop.first, 'touch "$ROOT/ran"', '--setup', 'test -e lock || { echo no lock file >&2; exit 2; }');

    await submit('t', { maxAttempts: 1, payload: { base: shop.base } });

    expect((await endOf('t')).error).to.equal(`--setup has failed on the task's base ${shop.base.slice(0, 12)}: exit 2: no lock file`);
    expect(existsSync(join(shop.root, 'ran'))).to.equal(false);
  });

  it('leaves its diff if a step of the command fails', async () => {
    start(shop.first, 'echo 2 > price.txt; quorate step run build -- false');

    await submit('t', { maxAttempts: 1 });

    expect(await endOf('t')).to.include({ state: 'dead' });
    expect(await diffOf('t')).to.contain('-1\n+2\n');
  });

  it('stops before the timeout of an attempt, and leaves its diff', async () => {
    const command = '[ $QUORATE_ATTEMPT = 1 ] || sleep 600; echo 2 > price.txt; false';
    const handler = await createChangeExecutor({
      client,
      driver: shellDriver({ command }),
      folder: shop.first,
      worktree: {},
      env: shop.env,
    });
    const worker = createWorker({ client, agent: { id: 'a', capabilities: [] } });
    // Only the handler's time is short, so the cluster waits for the diff however slow this machine is.
    worker.onTask('fix', (task, context) => {
      if (context.attempt === 2) Object.assign(context, { attemptTimeoutMs: context.attemptTimeoutMs && 1000 });
      return handler(task, context);
    });
    await worker.start();

    await submit('t', { maxAttempts: 2, attemptTimeoutMs: 3_600_000 });
    const { error } = await endOf('t');
    await worker.drain();

    expect(error).to.contain('the attempt timed out');
    expect(await diffOf('t')).to.contain('-1\n+2\n');
  });

  it('reads the columns Prompt and Base of a spreadsheet', async () => {
    shop.commit(shop.first, { 'next.txt': '' });
    start(shop.first, 'touch new');

    await submit('t', { payload: { Prompt: 'Add a file.', Base: 'origin/main' } });

    expect(shop.git(shop.first, 'log', '-1', '--format=%P %s', (await resultOf('t')).branch)).to.equal(`${shop.base} Add a file.`);
  });

  it('warns of scripts that no worktree will have', async () => {
    for (const name of ['edit.sh', 'check.sh', 'notes.txt']) writeFileSync(join(shop.first, name), '');

    const worker = start(shop.first, './edit.sh price.txt', '--check', 'sh "check.sh"; cat "$QUORATE_CHECKOUT"/notes.txt');
    await idOf(worker);

    expect(worker.log.match(/\S+(?= is not committed)/g)).to.deep.equal(['check.sh', 'edit.sh']);
  });

  it('gives workers of one clone that take different tasks different ids', async () => {
    const ids = await Promise.all(['fix', 'docs'].map((type) => idOf(start(shop.first, 'true', '--types', type))));

    expect(ids[0]).to.not.equal(ids[1]);
  });

  it("doesn't start without a repository, a commit or its remote", async () => {
    shop.git(shop.root, 'init', 'empty');

    const refused = {
      'not a git repository': start(shop.root, 'true'),
      'has no commit': start(join(shop.root, 'empty'), 'true'),
      'the remote absent takes no push': start(shop.first, 'true', '--push', 'absent'),
    };
    await Promise.all(Object.values(refused).map(({ exited }) => exited));

    for (const [why, { log, child }] of Object.entries(refused)) {
      expect(log).to.contain(why).and.not.contain('registered');
      expect(child.exitCode).to.equal(1);
    }
  });
});

describe('agent run: the flags of --worktree', () => {
  const refusals: [string[], string][] = [
    [['--check', 'true'], '--check needs --worktree'],
    [['--worktree', '--check', ' '], 'is empty'],
    [['--worktree', '--protect', '*.{js,ts}'], 'the flag for several'],
    [['--worktree', '--protect', '../test'], 'within the repository'],
  ];
  for (const [flags, why] of refusals)
    it(`refuses ${flags.join(' ')}`, async () => {
      const { code, err } = await run('agent', 'run', '--id', 'a', '--exec', 'true', ...flags);

      expect(err).to.contain(why);
      expect(code).to.equal(2);
    });
});
