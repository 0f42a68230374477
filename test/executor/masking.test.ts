import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { WorkerProcess } from '../support/coding-tools/worker-process.ts';
import { client, endOf, fileOf, node, outputOf, resultOf, shop, submit, useWorkshop } from '../support/executor/workshop.ts';

const key = 'sk-made-up-0123456789abcdef';
const awsKey = '/JalrXUtnFEMI/K7MDENG/bPxRfiCYMADEUPKEY';

describe('agent run: secrets in its variables @slow', function () {
  this.timeout(60_000);
  let worker: WorkerProcess;
  afterEach(() => worker.stop('SIGKILL'));
  useWorkshop();

  function start(...flags: string[]): void {
    // A variable may also have a value that git prints.
    const env = { ...shop.env, ANTHROPIC_API_KEY: key, AWS_SECRET_ACCESS_KEY: awsKey, CACHE_KEY: shop.base };
    worker = new WorkerProcess(node.base, ['--id', 'a', ...flags], { cwd: shop.first, env });
  }
  const scripts = ['--stdin', 'text', '--exec', 'eval "$(cat)"'];
  const run = (id: string, payload: string) => submit(id, { payload, maxAttempts: 1 }).then(() => endOf(id));

  it('are masked in output and errors, also if they arrive in pieces or at the cut of stderr', async () => {
    start(...scripts);
    const halves = 'printf %.9s "$ANTHROPIC_API_KEY"; sleep 0.1; echo "${ANTHROPIC_API_KEY#?????????}"';

    const { error } = await run('t', `${halves}; printf '%s%2030s' "$ANTHROPIC_API_KEY" end >&2; exit 3`);

    expect(error).to.match(/^exit 3: \*\*\* +end$/);
    expect(await outputOf('t')).to.match(/^\*\*\*\n\*\*\* +end/m);
  });

  it('fail a result, a file or a step, and the error names the variable', async () => {
    start(...scripts);
    const leaks = {
      result: 'printenv ANTHROPIC_API_KEY',
      file: 'printenv ANTHROPIC_API_KEY > "$QUORATE_FILES_DIR/key.txt"',
      step: 'quorate step run key -- printenv ANTHROPIC_API_KEY > /dev/null',
      bytes: String.raw`quorate step run key -- sh -c 'printf "\377$ANTHROPIC_API_KEY"' > /dev/null`,
      checkpoint: 'quorate step save "$ANTHROPIC_API_KEY"',
    };

    for (const [id, script] of Object.entries(leaks)) {
      const task = await run(id, script);

      expect(task.state, id).to.equal('dead');
      expect(task.error, id).to.contain('has the value of ANTHROPIC_API_KEY');
      expect(JSON.stringify([task, await client.tasks.steps(id), await outputOf(id)]), id).not.to.contain(key);
    }
  });

  it("leave a step's own key alone", async () => {
    start(...scripts);

    const { result } = await run('t', 'quorate step run key -- printenv QUORATE_STEP_KEY');

    expect(result).to.be.a('string').and.not.contain('***');
  });

  it("are masked in a tool's answer, in the commit's message, and in the check's output", async () => {
    const answer = '{"type":"result","subtype":"success","result":"The key is %s."}';
    const tool = `#!/bin/sh\ncat > /dev/null; echo 2 > price.txt; printf '${answer}\\n' "$ANTHROPIC_API_KEY"`;
    writeFileSync(join(shop.root, 'claude'), tool, { mode: 0o755 });
    start('--worktree', '--preset', 'claude', '--check', 'set -x; test -n "$AWS_SECRET_ACCESS_KEY"');

    await submit('t', { payload: `${'Raise the price. '.repeat(3)}Use ${key}` });
    const { summary, base, commit } = await resultOf('t');

    expect([summary, base]).to.deep.equal(['The key is ***.', shop.base]);
    expect(shop.git(shop.first, 'log', '-1', '--format=%B', commit)).to.contain('Use ***\n\nThe key is ***.');
    expect(String(await fileOf('t', 'check.log'))).to.equal('+ test -n ***\n');
    const seen = JSON.stringify([await client.tasks.steps('t'), await outputOf('t'), worker.log]);
    expect(seen).not.to.contain(key).and.not.contain(awsKey);
  });

  for (const [kind, format] of [
    ['text', 'KEY=%s'],
    ['binary', String.raw`\0%s`],
  ])
    it(`fail a change that has one in a ${kind} file, and reach no commit`, async () => {
      start('--worktree', '--push', 'origin', '--exec', `printf '${format}' "$ANTHROPIC_API_KEY" > settings`);

      const { state, error } = await run('t', 'Add settings.');

      expect(state).to.equal('dead');
      expect(error).to.match(/the diff of .* has the value of ANTHROPIC_API_KEY/);
      for (const clone of [shop.first, shop.remote]) expect(shop.git(clone, 'log', '--all', '--format=%H')).to.equal(shop.base);
    });
});
