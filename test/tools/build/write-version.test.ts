import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { versionPlaces } from '../../../tools/build/version-places.ts';

const root = fileURLToPath(new URL('../../../..', import.meta.url));
const script = join(root, 'dist/tools/build/write-version.js');
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
const textsIn = (folder: string): string[] => versionPlaces.map(({ file }) => readFileSync(join(folder, file), 'utf8'));

function expectVersion(folder: string, expected: string): void {
  for (const { file, pattern } of versionPlaces)
    expect([...new Set(readFileSync(join(folder, file), 'utf8').match(pattern))], `${file}: npm run version`).to.deep.equal([expected]);
}

describe('the version', () => {
  it('is that of package.json in every file that repeats it', () => expectVersion(root, version));

  it('is written into those files, and nothing else in them changes @slow', () => {
    const copy = mkdtempSync(join(tmpdir(), 'quorate-version-'));
    try {
      for (const { file } of versionPlaces) cpSync(join(root, file), join(copy, file));
      for (const next of ['10.20.30-rc.1', version]) {
        writeFileSync(join(copy, 'package.json'), JSON.stringify({ version: next }));
        execFileSync(process.execPath, [script], { cwd: copy });
        expectVersion(copy, next);
      }

      expect(textsIn(copy)).to.deep.equal(textsIn(root));
    } finally {
      rmSync(copy, { recursive: true });
    }
  });
});
