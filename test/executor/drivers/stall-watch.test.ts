import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { StallWatch } from '../../../src/executor/drivers/stall-watch.ts';

describe('executor: the watch for a stall', () => {
  let folder = '';
  let notes: (string | undefined)[] = [];
  let watch: StallWatch;
  let look: (() => void) | undefined;
  let onNext = (): void => {};

  async function begin(stallMs?: number) {
    folder = mkdtempSync(join(tmpdir(), 'quorate-stall-'));
    notes = [];
    mkdirSync(join(folder, 'src'));
    // The times of files have a coarser clock.
    await pause(20);
    const context = { progress: (_: number, note?: string) => void notes.push(note) };
    const after = (_: number, job: () => void) => ((look = job), onNext(), () => {});
    watch = new StallWatch({ host: { stallMs }, context, note() {}, filesFolder: '' }, folder, { after });
    watch.stalled.addEventListener('abort', () => onNext());
  }
  /** A look comes each minute. */
  async function pass(minutes: number) {
    for (let minute = 0; minute < minutes; minute++) await new Promise<void>((resolve) => ((onNext = resolve), look?.()));
  }
  afterEach(() => rmSync(folder, { recursive: true }));

  it('tells the cluster after 20 minutes, ends nothing, and withdraws that at the next output', async () => {
    await begin();

    await pass(19);
    expect(notes).to.deep.equal([]);
    await pass(1);
    watch.onActivity();

    expect(notes).to.have.length(2);
    expect(notes[0]).to.match(/^stalled: its command has printed nothing and changed no file for 20 ?m/);
    expect([notes[1], watch.stalled.aborted]).to.deep.equal([undefined, false]);
  });

  for (const [what, act] of Object.entries({
    output: () => watch.onActivity(),
    'changed file': () => writeFileSync(join(folder, 'src', 'a.txt'), 'a'),
  }))
    it(`counts the time of --stall from the last ${what}`, async () => {
      await begin(20 * 60_000);
      await pass(10);

      act();

      await pass(20);
      expect(watch.stalled.aborted).to.equal(false);
      await pass(1);
      expect(String(watch.stalled.reason)).to.contain('the limit of --stall');
    });
});
