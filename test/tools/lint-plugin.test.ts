import { RuleTester } from 'oxlint/plugins-dev';
import { noPackedTuple } from '../../tools/lint/plugin.ts';

RuleTester.describe = describe;
RuleTester.it = it;

describe('tools: the linter', () => {
  new RuleTester({ languageOptions: { parserOptions: { lang: 'ts' } } }).run('no-packed-tuple', noPackedTuple, {
    valid: ['const [a, b] = pair;', '[a, b] = [b, a];', '[list[i], list[j]] = [list[j], list[i]];', 'const [first] = [...some, ...more];'],
    invalid: ['const [a, b] = [1, 2];', 'let [{ a }, b] = [x, y] as const;', '[a, b] = [b, 0];'].map((code) => ({ code, errors: 1 })),
  });
});
