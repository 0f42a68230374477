import { readFileSync } from 'node:fs';
import { expect } from 'chai';

describe('daemon: the script of `quorate start`', () => {
  it('has neither other commands, nor the simulator, nor the compilers of Fastify', () => {
    const map = readFileSync(new URL('../../bundle/daemon.js.map', import.meta.url), 'utf8');
    const { sources }: { readonly sources: readonly string[] } = JSON.parse(map);

    const commands = sources.filter((path) => path.includes('/daemon/commands/')).map((path) => path.split('/').at(-1));
    const unused = sources.filter((path) => /^\.\.\/\.\.\/sim\/|\/node_modules\/(ajv|yaml|light-my-request)\//.test(path));

    expect(commands).to.have.members(['start.ts']);
    expect(unused).to.deep.equal([]);
  });
});
