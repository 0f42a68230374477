import { gzipSync } from 'node:zlib';
import { expect } from 'chai';
import { isText } from '../../../src/coding/git/hidden-text.ts';

const archive = gzipSync(Array.from({ length: 1000 }, (_, at) => at * at).join());

describe('git: a content', () => {
  for (const [what, content, expected] of [
    ['code with a NUL', Buffer.from('// \0\nrun();\n'), true],
    ['code that is padded with NULs', Buffer.from(`// ${'\0'.repeat(9000)}\nrun();\n`), true],
    ['code with a NUL and an invalid byte', Buffer.from('// \0\xFF\nrun(everything);\n', 'latin1'), true],
    ['an empty file', Buffer.alloc(0), true],
    ['an archive', archive, false],
    ['a file of zeros', Buffer.alloc(100), false],
  ] as const)
    it(`is ${expected ? 'text' : 'binary'}: ${what}`, () => void expect(isText(content)).to.equal(expected));
});
