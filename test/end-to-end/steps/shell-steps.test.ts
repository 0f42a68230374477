import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { WorkerProcess } from '../../support/coding-tools/worker-process.ts';
import { json, post, until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';
import { run, runWith } from '../../support/processes/run.ts';

describe('end to end: quorate step', () => {
  let cluster: ProcessCluster;
  let base = '';
  let cwd = '';
  let worker: WorkerProcess;

  /** The worker runs each payload as a script. Its TMPDIR is too long for a socket. */
  async function start(type: string, ...flags: string[]): Promise<WorkerProcess> {
    const env = { PATH: `${cwd}:${process.env['PATH']}`, TMPDIR: join(cwd, 't'.repeat(120)) };
    mkdirSync(env.TMPDIR, { recursive: true });
    const args = ['--id', type, '--types', type, '--stdin', 'text', '--exec', 'eval "$(cat)"', '--concurrency', '1', ...flags];
    const started = new WorkerProcess(base, args, { cwd, env });
    await started.says('registered');
    return started;
  }
  const quorate = async (...args: string[]) => (await run(...args, '--endpoints', base)).out;
  const submit = (id: string, payload: string, more = {}) =>
    post(`${base}/v1/tasks`, { id, type: 'sh', payload, maxAttempts: 1, backoff: { baseMs: 0, factor: 1, maxMs: 0 }, ...more });
  const taskIn = (id: string, ...states: unknown[]) =>
    until(`task ${id}`, () =>
      json(`${base}/v1/tasks/${id}`).then((task) => ([...states, 'succeeded', 'dead'].includes(task?.['state']) ? task : undefined)),
    );
  const endOf = (id: string, payload: string, more = {}) => submit(id, payload, more).then(() => taskIn(id));
  const textIn = (file: string): string => readFileSync(join(cwd, file), 'utf8').trim();

  before(async () => {
    cluster = await ProcessCluster.up(1);
    [base = ''] = cluster.endpoints;
    cwd = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-steps-')));
    symlinkSync(executable, join(cwd, 'quorate'));
    worker = await start('sh', '--allow-spawn');
  });
  after(async () => {
    await worker.stop();
    await cluster.down();
    rmSync(cwd, { recursive: true });
  });

  it('prints a checkpoint as it was given', async () => {
    const script = `for text in 1.10 4021e17 '"etag"' ' a b' 7 '{"page":7}'; do quorate step save "$text"; quorate step saved; done`;

    expect(await endOf('checkpoints', script)).to.include({ result: '1.10\n4021e17\n"etag"\n a b\n7\n{"page":7}\n' });
  });

  it('refuses a --timeout that would not limit the command', async () => {
    const { error } = await endOf('unlimited', 'quorate step run slow --timeout 1s -- true');

    expect(error).to.match(/^exit 2: .*--attempt-timeout/s);
  });

  it('prints the bytes that a killed worker has saved, and runs no step again', async () => {
    const script = String.raw`quorate step run a -- sh -c 'echo ran >>runs; printf "\377\0\n\n"' >bytes
      [ "$(quorate step saved)" ] || { quorate step save 'page 7'; echo "$QUORATE_STEP_SOCKET" >left; kill -9 $PPID; exit; }
      quorate step saved`;
    await submit('killed', script, { maxAttempts: 2 });
    await worker.exited;
    for (const path of [dirname(textIn('left')), join(cwd, 'bytes')]) rmSync(path, { recursive: true });

    worker = await start('sh', '--allow-spawn');

    expect(await taskIn('killed')).to.include({ result: 'page 7' });
    expect([...readFileSync(join(cwd, 'bytes'))]).to.deep.equal([255, 0, 10, 10]);
    expect(textIn('runs')).to.equal('ran');
  });

  it('runs the example of the guide', async () => {
    const guide = readFileSync(new URL('../../../../docs/guide/steps.md', import.meta.url), 'utf8');
    await submit('guide', /^paid=[^`]*/m.exec(guide)?.[0] ?? '');
    const { createdIndex } = await taskIn('guide', 'blocked');

    await quorate('task', 'signal', 'guide', 'lost', '7');

    expect(await taskIn('guide')).to.include({ result: `guide/${Number(createdIndex)}/0/charge {"name":"lost","value":7}` });
  });

  it('ends all processes and the socket before a wait, and keeps files and usage', async () => {
    const script = `trap 'echo {\\"usd\\": 2} >"$QUORATE_USAGE_FILE"' TERM; (trap '' TERM; sleep 100) >/dev/null 2>&1 &
      echo draft >"$QUORATE_FILES_DIR/a.txt"; echo "$QUORATE_STEP_SOCKET" >socket
      quorate step spend usd=1; quorate step sleep nap 1h || exit; touch beyond`;

    await submit('nap', script, { budget: { usd: 9 } });

    expect(await taskIn('nap', 'blocked')).to.deep.include({ state: 'blocked', attempt: 0, charged: { usd: 3 } });
    if (process.platform === 'linux') expect(worker.othersIn(cwd)).to.deep.equal([]);
    expect([join(cwd, 'beyond'), dirname(textIn('socket'))].filter(existsSync)).to.deep.equal([]);
    expect(await quorate('task', 'file', 'nap', 'a.txt')).to.equal('draft\n');
    expect((await runWith({ env: { QUORATE_STEP_SOCKET: textIn('socket') } }, 'step', 'saved')).err).to.contain('this attempt has ended');
    await worker.says('waits at step nap');
  });

  it('prints the result of a call, and exits with 1 if the child fails', async () => {
    const script = `quorate step call good sh 'echo hello' || exit
      quorate step call bad '{"type": "sh", "maxAttempts": 1}' 'exit 3' 2>/dev/null; echo $?`;

    expect(await endOf('calls', script)).to.include({ result: 'hello\n1\n' });
  });

  it('goes on beside the wait that has lost a race', async () => {
    const script = `bash -c 'quorate step sleep long 1h & quorate step sleep short 1ms & wait -n; sleep 0.5; echo won'`;

    expect(await endOf('racing', script)).to.include({ result: 'won' });
  });

  it('races children in its only slot', async () => {
    const script = `quorate step spawn both '[{"id": "slow", "type": "none"}, {"id": "quick", "type": "sh", "payload": "echo 1"}]' >ids
      quorate step join winner both --first`;

    expect(await endOf('race', script)).to.deep.include({ result: [{ id: 'quick', state: 'succeeded', result: 1 }] });
    expect(textIn('ids')).to.equal('slow\nquick');
  });

  it('asks a person without --allow-spawn, but spawns nothing', async () => {
    const plain = await start('plain');
    try {
      await submit('ask', `quorate step ask help 'Which?'; quorate step spawn a '{"type": "sh"}'; echo $?`, { type: 'plain' });
      await taskIn('ask', 'blocked');

      await quorate('answer', /quorate answer (\S+)/.exec(await quorate('waiting'))?.[1] ?? '', 'this one');

      expect(await taskIn('ask')).to.include({ result: 'this one\n7\n' });
    } finally {
      await plain.stop();
    }
  });

  it("submits neither a landing nor a schedule's task with the worker's rights", async () => {
    const landing = `'{"type": "quorate.land", "payload": {"changes": ["a"], "onto": "main"}}'`;
    const dated = `'{"type": "sh", "id": "daily@2030-01-01T00:00:00Z"}'`;
    const script = [`spawn a ${landing}`, `on-cancel b ${landing}`, `spawn c ${dated}`].map((verb) => `quorate step ${verb}; echo $?`);

    expect(await endOf('lands', script.join('\n'))).to.include({ result: '7\n7\n7\n' });
  });

  it('saves the step that uses up the budget, and stops before the next', async () => {
    const script = `quorate step run a -- sh -c 'quorate step spend usd=1; quorate step save 1'; quorate step run b -- touch b`;
    await submit('dear', script, { budget: { usd: 1 } });
    await taskIn('dear', 'blocked');
    expect(existsSync(join(cwd, 'b'))).to.equal(false);

    await quorate('task', 'budget', 'dear', 'usd=5');

    expect(await taskIn('dear')).to.deep.include({ state: 'succeeded', charged: { usd: 1 } });
  });

  it('lets a script handle a saved failure and a timeout', async () => {
    const script = `quorate step run a --fatal-exit 3 -- sh -c 'echo ran >>fatal; exit 3' || echo "failed[$(quorate step wait b --timeout 1ms)]"`;

    expect(await endOf('fatal', script)).to.include({ result: 'failed[]' });
    expect(textIn('fatal')).to.equal('ran');
  });

  it('leaves stdin in a replay as the command has left it', async () => {
    const script = `bash -eo pipefail -c '
      seq 100000 | quorate step run "Count lines" -- wc -l
      seq 2 | while read n; do quorate step run item-$n -- echo item $n; done
      quorate step run first -- head -1 < <(yes)
      quorate step sleep nap 1ms'`;

    expect(String((await endOf('piped', script))['result']).trim()).to.equal('100000\nitem 1\nitem 2\ny');
  });

  it('repeats a command that fails or hangs, but none that has used up its stdin', async () => {
    const script = `quorate step run pay --attempts 3 --backoff 1ms -- sh -c 'echo $QUORATE_STEP_ATTEMPT >>tries; false' || echo unbook
      quorate step run hang --attempts 2 --backoff 1ms --attempt-timeout 50ms -- sh -c 'sleep 1000; true' 2>/dev/null || echo late
      echo body | quorate step run post --attempts 2 --backoff 1ms -- sh -c '! grep -q body' || echo unsent`;

    expect(await endOf('tries', script)).to.include({ result: 'unbook\nlate\nunsent\n' });
    expect(textIn('tries')).to.equal('1\n2\n3');
  });

  it('joins results beyond the limit of a step, and cleans up after a cancel', async () => {
    const child = JSON.stringify({ type: 'sh', payload: 'yes | head -c 60000' });
    const script = `quorate step on-cancel undo '{"id": "undo", "type": "sh", "payload": "grep -o result ends | wc -l"}'
      quorate step spawn all '[${Array(5).fill(child).join()}]'; quorate step join ends all >ends; quorate step wait never`;
    await submit('joining', script);
    await worker.says('waits at step never');

    await quorate('task', 'cancel', 'joining');

    expect(await taskIn('undo')).to.include({ result: 5, parent: 'joining' });
  });

  const failures = {
    'step a: exit 3: no luck': `sh -c 'echo no luck >&2; exit 3'`,
    'there is no program no-such-program': 'no-such-program',
    'step b is inside step a': 'quorate step sleep b 1s',
    "step a can't be saved": 'yes',
  };
  for (const [at, [error, command]] of Object.entries(failures).entries())
    it(`ends the attempt with "${error}", although its script would go on`, async () => {
      expect((await endOf(`failure-${at}`, `quorate step run a -- ${command}; true`))['error']).to.contain(error);
    });

  for (const [at, call] of [
    'run a -- sleep 9 &',
    'ask a Pay? >/dev/null 2>&1 &',
    'run a -- sleep 9 & quorate step run b -- true',
  ].entries())
    it(`kills the task of a script that ends with "${call}"`, async () => {
      const { state, error } = await endOf(`forgotten-${at}`, `quorate step ${call}`, { maxAttempts: 2 });

      expect([state, error]).to.deep.equal([
        'dead',
        `the script has ended without awaiting \`quorate step ${call.slice(0, 5)}\`; remove the & after that call, or add \`wait\``,
      ]);
    });

  it('lets the loser of a race run on', async () => {
    const script = `quorate step run slow -- sh -c 'touch begun; until [ -e over ]; do sleep 0.1; done; touch lost' >/dev/null 2>&1 &
      quorate step run quick -- sh -c 'until [ -e begun ]; do sleep 0.1; done; echo 1' &
      wait $!; touch over`;

    expect(await endOf('loser', script)).to.include({ state: 'succeeded', result: 1 });
    expect(textIn('lost')).to.equal('');
  });

  it('ends a command that stalls, although it then exits with 0, and tries it again', async () => {
    const strict = await start('strict', '--stall', '1s');
    try {
      const script = `trap 'exit 0' TERM; [ "$QUORATE_ATTEMPT" = 2 ] || { sleep 600 & wait; }; echo "$QUORATE_ATTEMPT"`;

      expect(await endOf('stall', script, { type: 'strict', maxAttempts: 2 })).to.include({ state: 'succeeded', result: 2 });
      await strict.says('printed nothing and changed no file for 1');
    } finally {
      await strict.stop();
    }
  });

  it('says that it needs agent run', async () => {
    const { code, err } = await run('step', 'run', 'a', '--', 'true');

    expect(code).to.equal(2);
    expect(err).to.contain('quorate agent run --exec');
  });
});
