import { expect } from 'chai';
import { takeToken } from '../../../daemon/cli/token-flag.ts';

describe('daemon: the token of a command line', () => {
  it('is taken out in both spellings, and the last one counts', () => {
    expect(takeToken(['--token', 'a', 'agent', 'run', '--token=b', '--id', 'w'])).to.deep.equal({
      args: ['agent', 'run', '--id', 'w'],
      token: 'b',
    });
  });

  it("is not among a tool's own arguments", () => {
    expect(takeToken(['run', '--', '--token', 'a'])).to.deep.equal({ args: ['run', '--', '--token', 'a'], token: undefined });
  });
});
