import { spawnSync } from 'node:child_process';
import { expect } from 'chai';
import { executable } from '../../support/processes/executable.ts';

describe('end to end: the arguments of a command', () => {
  it('are refused if they are not UTF-8', () => {
    const line = String.raw`"$0" "$1" kv put key "$(printf 'caf\351')" --endpoints http://127.0.0.1:1`;

    const { status, stderr } = spawnSync('sh', ['-c', line, process.execPath, executable], { encoding: 'utf8' });

    expect(stderr).to.include('argument 4 is not text in UTF-8');
    expect(status).to.equal(2);
  });
});
