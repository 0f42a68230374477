import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { pathTo, toolsOf } from '../../../daemon/machine/worker-tools.ts';

describe("daemon: the programs of a detached worker's commands", () => {
  let folder = '';
  function install(release: string): string {
    mkdirSync(join(folder, release));
    writeFileSync(join(folder, release, 'tool'), '', { mode: 0o755 });
    return join(folder, release);
  }
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-tools-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it('are the words that name a program, also within a pipeline or by a whole path', () => {
    const old = install('old');

    const { programs } = toolsOf(['cd work && cat|tool --all', `${old}/tool "no such" ./built`], { PATH: old });

    expect(programs).to.deep.equal(['tool', `${old}/tool`]);
  });

  it('are sought beside the present Node.js before later folders, and then in the present PATH', () => {
    const present = { PATH: install('new') };

    const path = pathTo({ nodeFolder: '/gone', programs: ['tool'] }, { PATH: '/first:/gone:/last' }, present);

    expect(path.split(':')).to.deep.equal(['/first', '/gone', dirname(process.execPath), '/last', present.PATH]);
  });

  it('keep the worker from starting if one is gone', () => {
    const kept = { PATH: install('old') };
    const tools = toolsOf(['tool'], kept);

    rmSync(kept.PATH, { recursive: true });

    expect(() => pathTo(tools, kept, {})).to.throw('its program tool is gone');
  });
});
