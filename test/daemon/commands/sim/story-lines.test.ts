import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { storyLines } from '../../../../daemon/commands/sim/story-lines.ts';
import type { Episode, Story } from '../../../../sim/story/story.ts';
import { run } from '../../../support/processes/run.ts';

const pathOf = (page: string): string => fileURLToPath(new URL(`../../../../../${page}`, import.meta.url));
const guide = 'docs/guide/simulator.md';

describe('transcripts of the simulator in the manual', () => {
  const printed = new Map<string, string>();
  let folder = '';

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-guide-'));
    writeFileSync(join(folder, 'my.txt'), /^```text\n([^`]*)```/m.exec(readFileSync(pathOf(guide), 'utf8'))?.[1] ?? '');
  });
  after(() => rmSync(folder, { recursive: true }));

  /** Without the last lines, which have the real time and the hash of the trace. */
  async function outputOf(command: string): Promise<string> {
    const { code, out, err } = await run(...command.replaceAll('my.', join(folder, 'my.')).split(' '));
    expect(code, err).to.equal(0);
    return out.replaceAll(`${folder}/`, '').replace(/^\d+ simulated seconds[^]*/m, '…\n');
  }

  async function check(page: string, command: string, essence = (text: string): string => text): Promise<void> {
    const output = printed.get(command) ?? (await outputOf(command));
    printed.set(command, output);
    const text = readFileSync(pathOf(page), 'utf8');
    const head = `$ quorate ${command}\n`;
    expect(text).to.contain(head);
    const from = text.indexOf(head) + head.length;
    const to = text.indexOf('```', from);
    if (process.env['REWRITE'] === undefined)
      expect(essence(text.slice(from, to)), '`npm run transcripts` rewrites it').to.equal(essence(output));
    else writeFileSync(pathOf(page), text.slice(0, from) + output + text.slice(to));
  }

  // Not marked as slow, because any change of a protocol may change these figures.
  it('show what single runs print', async () => {
    await check('README.md', 'sim run split-brain --seed 42');
    await check(guide, 'sim run split-brain --seed 42');
    await check(guide, 'sim run my.txt');
  });

  it('show the table that several seeds print @slow', () =>
    check(guide, 'sim run split-brain --seeds 5', (text) => text.replaceAll(/ *[\d.]+( m?s)?/g, '#')));

  it('draw the scenario of the guide @slow', async () => {
    await outputOf(/^\$ quorate (sim run .*--svg.*)$/m.exec(readFileSync(pathOf(guide), 'utf8'))?.[1] ?? '');

    expect(readFileSync(join(folder, 'my.svg'), 'utf8')).to.match(/^<svg /);
    expect(readFileSync(join(folder, 'my.html'), 'utf8')).to.contain('<svg ');
  });
});

describe('daemon: the story of a long run', () => {
  const episodeAt = (atMs: number): Episode => ({
    faults: [{ atMs, forMs: 1000, fault: 'crash n1', line: undefined }],
    leaderBefore: 'n1',
    leadersAfter: [],
    serving: [],
    writesPausedMs: 1000,
    detected: undefined,
    healed: undefined,
    isOver: false,
  });
  const episodes = Array.from({ length: 30 }, (_, i) => episodeAt(2000 * i));
  const story: Story = { title: '', nodes: ['n1', 'n2', 'n3'], isWatched: true, episodes, otherFaults: {}, end: undefined };

  it('fits one screen, says how much it leaves out, and tells all with --verbose', () => {
    const lines = storyLines(story, false);

    expect(lines).to.have.length(22);
    expect(lines.at(-1)).to.contain('and 23 more');
    expect(storyLines(story, true).filter((line) => line.includes('crash n1'))).to.have.length(30);
  });

  it('claims no leader, side or heal that the run has not had', () => {
    expect(storyLines(story, false).slice(0, 3)).to.deep.equal([
      ' 0.0 s  crash n1 for 1.0 s; not detected',
      '        n1 led, then no node; no node served; writes paused for 1.0 s',
      '        not healed before the scenario ended',
    ]);
  });
});
