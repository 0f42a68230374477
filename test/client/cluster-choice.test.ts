import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { chooseCluster, devDirectory } from '../../src/client/contexts/cluster-choice.ts';

describe('client: the cluster in the working directory', () => {
  const before = process.cwd();
  let folder = '';
  function chosenWith(http: string): readonly string[] {
    writeFileSync(join(devDirectory, 'genesis.json'), JSON.stringify({ members: [{ http }] }));
    return chooseCluster(undefined, {}).endpoints;
  }
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-choice-'));
    process.chdir(folder);
    mkdirSync(devDirectory, { recursive: true });
  });
  afterEach(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });

  it('counts only on loopback, so that a cloned repository gets no payloads or tokens', () => {
    expect(chosenWith('http://127.0.0.1:9000')).to.deep.equal(['http://127.0.0.1:9000']);
    expect(chosenWith('https://far.invalid:9000')).to.deep.equal(['http://127.0.0.1:7401']);
  });
});
