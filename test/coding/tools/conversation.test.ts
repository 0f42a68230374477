import { appendFileSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { capturesOf, upTo } from '../../support/coding-tools/captures.ts';
import { type ToolName, toolNames } from '../../support/coding-tools/tools.ts';
import { type Played, ReplayedTask } from './replayed-task.ts';

const captured = (name: ToolName, title = 'ok'): Played => capturesOf(name, title)[0];
const idOf = (name: ToolName): string => /"(?:session_id|thread_id|sessionID)":"([^"]+)/.exec(captured(name).stdout)?.[1] ?? '';
const crashAt = (name: ToolName, text: string): Played => ({ exit: 1, stdout: upTo(captured(name).stdout, text), stderr: '' });
const deathAt = (name: ToolName, text: string): Played => ({ ...crashAt(name, text), killsWorker: true });
const printing = (...events: object[]): Played => ({
  exit: 0,
  stderr: '',
  stdout: events.map((each) => `${JSON.stringify(each)}\n`).join(''),
});

/** A text in the line with which the first step is reported. */
const firstStep = { claude: 'message_delta', codex: 'agent_message', gemini: 'tool_use', opencode: 'step_finish' };
const resuming = {
  claude: '--resume=ID -m small',
  codex: '-m small resume ID -',
  gemini: '--resume=ID -m small',
  opencode: '--session=ID -m small',
};
const usersOwn = { claude: ['--continue'], codex: ['resume', '--last'], gemini: ['-r', 'latest'], opencode: ['-c'] };
const twoRounds = [{ round: 1 }, { round: 2, request: '/tests fail', earlierWork: 'Some files are changed.' }];

for (const name of toolNames)
  describe(`agent run: a conversation with ${name}`, () => {
    const ok = captured(name);
    const id = idOf(name);
    const death = deathAt(name, firstStep[name]);
    let task: ReplayedTask;
    beforeEach(() => void (task = new ReplayedTask({ name, args: ['-m', 'small'] })));
    const resumed = (): boolean[] => task.runs.map(({ args }) => args.endsWith(resuming[name].replace('ID', id)));

    it('goes on after the death of its worker', async () => {
      await task.attempt([death]);

      expect(await task.attempt([ok])).to.include({ is: 'answered', text: `All done.\n${name} resumes session ${id}` });
      expect(resumed()).to.deep.equal([false, true]);
      expect(task.runs[1]?.stdin).to.contain('interrupted').and.not.contain('Fix it.');
    });

    it('repeats the prompt if the model had not begun', async () => {
      await task.attempt([deathAt(name, id)]);

      await task.attempt([ok]);

      expect(resumed()).to.deep.equal([false, true]);
      expect(task.runs[1]?.stdin).to.contain('Fix it.');
    });

    it('sends only the request in a further round, and never as a command', async () => {
      await task.attempt([ok, ok], { turns: twoRounds });

      expect(resumed()).to.deep.equal([false, true]);
      expect(task.runs[1]?.stdin)
        .to.contain('Task: /tests fail')
        .and.not.match(/Fix it|Some files/);
      expect(task.spent).to.include({ tokens: 4400 });
    });

    for (const refusal of ['wrong-session', 'invalid'])
      it(`tells a new session everything, in the same attempt, after ${refusal}`, async () => {
        const { is, text } = await task.attempt([ok, captured(name, refusal), ok], { turns: twoRounds });

        expect(is).to.equal('answered');
        expect(text).to.contain(`a new session begins, because session ${id} can't be resumed`);
        expect(resumed()).to.deep.equal([false, true, false]);
        expect(task.runs[2]?.stdin).to.match(/Fix it.*Some files.*tests fail/s);
      });

    it('keeps its session while the tool refuses a flag', async () => {
      await task.attempt([death]);

      expect(await task.attempt([captured(name, 'wrong-flag'), captured(name, 'wrong-flag')])).to.include({ is: 'stops' });
      await task.attempt([ok]);

      expect(resumed().at(-1)).to.equal(true);
    });

    it('gives up a session that has failed twice', async () => {
      for (const output of [crashAt(name, firstStep[name]), crashAt(name, firstStep[name]), ok]) await task.attempt([output]);

      expect(resumed()).to.deep.equal([false, true, false]);
    });

    for (const part of ['tool', 'machineId', 'folder'])
      it(`begins anew if the session is of another ${part}`, async () => {
        await task.attempt([death]);
        task.saved = task.saved.replace(`"${part}":"`, '$&other-');

        expect((await task.attempt([ok])).text).to.match(/a new session begins, .* (other-|another machine)/);
        expect(resumed()).to.deep.equal([false, false]);
        expect(task.runs[1]?.stdin).to.match(/Fix it.*An earlier session/s);
      });

    for (const [recorded, isResumed] of [
      ['"machine":"at-home","machineId":"m1"', true],
      // Release 1.1.0 recorded only the host's name.
      ['"machine":"laptop"', true],
      [`"machine":"${hostname()}"`, true],
      ['"machine":"elsewhere"', false],
    ] as const)
      it(`${isResumed ? 'resumes' : 'replaces'} a session with ${recorded}`, async () => {
        await task.attempt([death]);
        expect(task.saved).to.contain('"machine":"laptop","machineId":"m1"');
        task.saved = task.saved.replace('"machine":"laptop","machineId":"m1"', recorded);

        await task.attempt([ok]);

        expect(resumed()).to.deep.equal([false, isResumed]);
      });

    it('passes on no id that is not a name, from the tool or from the checkpoint', async () => {
      await task.attempt([{ ...death, stdout: death.stdout.replaceAll(id, '--yolo') }]);
      await task.attempt([death]);
      task.saved = task.saved.replace(id, '--yolo');
      await task.attempt([ok]);

      expect(new Set(task.runs.map(({ args }) => args)).size).to.equal(1);
    });

    it("leaves the choice of the session to the user's own arguments", async () => {
      await task.attempt([ok, ok], { turns: twoRounds, args: usersOwn[name] });

      expect(task.runs[1]?.args).to.equal(task.runs[0]?.args);
      expect(task.runs[1]?.stdin).to.match(/Fix it.*tests fail/s);
    });
  });

describe('agent run: the cost of a conversation', () => {
  it('prices the tokens of killed runs of Claude Code once, when it next tells a cost', async () => {
    const task = new ReplayedTask({ name: 'claude' });
    await task.attempt([deathAt('claude', 'message_delta')]);
    await task.attempt([deathAt('claude', 'message_start')]);
    expect(task.spent).to.deep.equal({ tokens: 2101 });

    await task.attempt([captured('claude'), captured('claude')], { turns: twoRounds, folder: '/elsewhere' });

    expect(task.spent['tokens']).to.equal(6501);
    expect(task.spent['usd']).to.be.closeTo((6000 * 4 + 501 * 20) / 1e6, 1e-9);
  });

  it("counts only the growth of a session's totals, and the reserve once in an attempt", async () => {
    const task = new ReplayedTask({ name: 'codex' });

    await task.attempt(capturesOf('codex', 'resume').slice(0, 2), { turns: twoRounds, reserves: { usd: 1 } });

    expect(task.spent).to.deep.equal({ tokens: 2200, usd: 1 });
  });

  for (const [kind, second] of [
    ['run', 1],
    ['session', 2],
  ] as const)
    it(`adds up a tool that prints only a result, with the cost of its ${kind}`, async () => {
      const task = new ReplayedTask({ name: 'claude' });
      const result = { type: 'result', session_id: 's', result: 'Done.', usage: { input_tokens: 5 } };

      await task.attempt(
        [1, second].map((usd) => printing({ ...result, total_cost_usd: usd })),
        { turns: twoRounds },
      );

      expect(task.runs[1]?.args).to.contain('--resume=s');
      expect(task.spent).to.deep.equal({ tokens: 10, usd: 2 });
    });

  it('gives a further round only the rest of --budget, and a retry by hand all of it', async () => {
    const task = new ReplayedTask({ name: 'claude', budget: { usd: 0.02 } });
    const ok = captured('claude');

    const { is, text } = await task.attempt([ok, ok], { turns: [...twoRounds, { round: 3 }] });
    await task.attempt([ok]);

    expect(is).to.equal('dead');
    expect(text).to.contain('has used 0.024 usd');
    expect(task.runs.map(({ args }) => /budget-usd (\S+)/.exec(args)?.[1])).to.deep.equal(['0.02', '0.008', '0.02']);
  });

  it('does not renew --budget after the death of a worker', async () => {
    const task = new ReplayedTask({ name: 'opencode', budget: { tokens: 2000 } });
    await task.attempt([deathAt('opencode', 'step_finish')]);

    expect(await task.attempt([{ ...crashAt('opencode', 'step_finish'), exit: undefined }])).to.include({ is: 'dead' });
  });
});

describe("agent run: the usage in a session's file", () => {
  let home: string;
  before(() => void (home = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-sessions-')))));
  after(() => rmSync(home, { recursive: true }));
  const id = '01a2d5c2-f8f3-7de1-8743-97eb18f04104';
  const day = new Date('2027-01-02T09:37:34Z').getDate();

  for (const [name, path, record] of [
    [
      'codex',
      `.codex/sessions/2027/01/0${day}/rollout-${id}.jsonl`,
      { type: 'token_usage_record', payload: { response_id: 'r', usage: { total_tokens: 7 } } },
    ],
    ['gemini', '.gemini/tmp/shop/chats/session-01a2d5c2.jsonl', { tokens: { total: 7 } }],
  ] as const)
    it(`${name}: counts each record once, also one that a dead worker missed, but none from before the task`, async () => {
      for (const folder of [dirname(path), '.gemini']) mkdirSync(join(home, folder), { recursive: true });
      writeFileSync(join(home, '.gemini/projects.json'), JSON.stringify({ projects: { [home]: 'shop' } }));
      const append = (...years: number[]): void =>
        appendFileSync(
          join(home, path),
          printing(...years.map((year) => ({ ...record, id: `${year}`, timestamp: `${year}-01-01T00:00:00Z` }))).stdout,
        );
      const task = new ReplayedTask({ name });
      const death = deathAt(name, firstStep[name]);
      const die = () => task.attempt([{ ...death, stdout: death.stdout.replace(idOf(name), id) }], { folder: home, env: { HOME: home } });

      append(2000, 3000, 3000);
      await die();
      expect(task.spent).to.deep.equal({ tokens: 7 });
      append(3000, 3001);
      await die();

      expect(task.spent).to.deep.equal({ tokens: 14 });
    });
});
