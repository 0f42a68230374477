import { expect } from 'chai';
import { run } from '../../support/processes/run.ts';

describe('daemon: an unknown command', () => {
  for (const [word, meant] of [
    ['leader', 'status'],
    ['submit', 'task submit'],
    ['put', 'kv put'],
    ['query', 'agent query'],
  ] as const)
    it(`points from ${word} to ${meant}, and not to a command with similar letters`, async () => {
      const { code, err } = await run(word, 'more');

      expect(code).to.equal(2);
      expect(err).to.contain(`unknown command '${word}' — did you mean \`quorate ${meant}\``);
    });

  it('is named also after `help`', async () => {
    const { code, err } = await run('help', 'put');

    expect(code).to.equal(2);
    expect(err).to.contain("unknown command 'put' — did you mean `quorate kv put`");
    expect((await run('kv', 'help', 'nonsense')).err).to.contain("kv: unknown command 'nonsense'");
    expect((await run('kv')).err).not.to.contain('unknown command');
  });

  it('points only to commands that exist', async () => {
    for (const word of ['leader', 'nodes', 'health', 'registry', 'simulate', 'split', 'stop', 'get'])
      for (const command of (await run(word)).err.match(/(?<=`quorate )[a-z ]+/g) ?? [word])
        expect((await run(...command.split(' '), '--help')).out, word).to.contain(`Usage: quorate ${command}`);
  });
});
