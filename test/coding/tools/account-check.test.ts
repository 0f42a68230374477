import { expect } from 'chai';
import { AccountCheck } from '../../../src/coding/tools/account-check.ts';
import { minimalPrompt } from '../../../src/executor/drivers/trouble.ts';
import { capturesOf } from '../../support/coding-tools/captures.ts';
import { toolNames } from '../../support/coding-tools/tools.ts';
import { ReplayedTask } from './replayed-task.ts';

for (const name of toolNames)
  describe(`agent run: an unknown error of ${name}`, () => {
    const [invalid] = capturesOf(name, 'invalid');
    const [ok] = capturesOf(name, 'ok');

    it('rests the account and keeps the attempt if a minimal prompt fails alike', async () => {
      const task = new ReplayedTask({ name });

      const { is, text } = await task.attempt([invalid, invalid], { accountCheck: new AccountCheck() });

      expect(is).to.equal('rests');
      expect(text).to.match(/even a minimal prompt fails.*Unknown value/s);
      expect(task.error).to.include({ scope: 'account' });
      expect(task.runs[1]?.stdin).to.contain(minimalPrompt);
    });

    it("is the task's if a minimal prompt succeeds", async () => {
      const task = new ReplayedTask({ name });

      expect(await task.attempt([invalid, ok], { accountCheck: new AccountCheck() })).to.include({ is: 'failed' });
    });

    it("is the task's if other tasks have succeeded since its rest", async () => {
      const accountCheck = new AccountCheck();
      await new ReplayedTask({ name }).attempt([invalid, invalid], { accountCheck });
      await new ReplayedTask({ name }).attempt([ok], { accountCheck });

      expect(await new ReplayedTask({ name }).attempt([invalid], { accountCheck })).to.include({ is: 'failed' });
    });

    it('rests only the agent if the tool always crashes', async () => {
      const task = new ReplayedTask({ name });
      const crash = { exit: 1, stdout: '', stderr: 'oops' };

      await task.attempt([crash, crash], { accountCheck: new AccountCheck() });

      expect(task.error).to.include({ scope: 'agent' });
    });
  });
