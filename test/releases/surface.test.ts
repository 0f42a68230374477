import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { today } from '../support/build.ts';
import { type Fact, factsIn, missing, textOf } from './facts.ts';
import { surfaceOf } from './surface.ts';

const file = 'test/releases/surface.txt';

describe('releases: the surface (transcripts of what programs rely on)', () => {
  const recorded = (): readonly Fact[] => factsIn(readFileSync(join(today.root, file), 'utf8'));
  let offered: readonly Fact[];

  before(async () => {
    offered = await surfaceOf(today);
    // A rewrite only adds, so it can't hide a removal.
    if (process.env['REWRITE'] !== undefined) writeFileSync(join(today.root, file), textOf([...recorded(), ...offered]));
  });

  it('has lost nothing', () => {
    const advice = `restore these; delete from ${file} only what the last release's manual lacks, or what has its step in the changelog`;

    expect(textOf(missing(recorded(), offered)), advice).to.equal('');
  });

  it('is recorded as a whole', () => {
    expect(textOf(missing(offered, recorded())), `these are new: run npm run transcripts, and commit ${file}`).to.equal('');
  });
});
