import { expect } from 'chai';
import { run, runWith } from '../../support/processes/run.ts';
import { fakeNode } from './fake-node.ts';

describe('daemon: secret get', () => {
  it('writes exactly the value to a file, and ends the line only on a terminal', async () => {
    const node = await fakeNode({ 'GET /v1/secrets/db': [200, { value: 'abc' }] });

    const piped = await run('secret', 'get', 'db', ...node.at);
    const shown = await runWith({ stdoutIsTerminal: true }, 'secret', 'get', 'db', ...node.at);
    node.stop();

    expect([piped.out, shown.out]).to.deep.equal(['abc', 'abc\n']);
  });
});
