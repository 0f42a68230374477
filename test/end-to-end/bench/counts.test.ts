import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { countLoad } from '../../../tools/bench/counts.ts';

describe('bench counts @soak', () => {
  it('counts what a write costs each process, and names the most-called functions', async function () {
    this.timeout(120_000);
    const executable = fileURLToPath(new URL('../../../../bin/quorate.js', import.meta.url));

    const all = await countLoad('writes-1', { warmUp: 20, count: 50, top: 40 }, { executable, interrupt: new AbortController().signal });

    expect(all.map(({ role }) => role)).to.deep.equal(['leader', 'follower', 'writer']);
    expect(all.at(-1)).to.include({ commands: 1, turns: 0 });
    expect(all[0]?.commands).to.be.within(1, 1.5);
    expect(all[0]?.turns).to.be.at.least(1);
    for (const { calls, bytes, frames, top } of all) {
      expect(calls).to.be.above(top.reduce((sum, one) => sum + one.calls, 0));
      expect(bytes).to.be.above(256);
      expect(frames).to.be.above(0);
      expect(top.map(({ place }) => place).join('\n')).to.match(/^src\/.*\.ts:\d+$/m);
    }
  });
});
