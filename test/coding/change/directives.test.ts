import { expect } from 'chai';
import { commitMessage, inertMessage, withoutDirectives } from '../../../src/coding/change/messages.ts';
import { SecretValues } from '../../../src/process/secret-values.ts';

describe("executor: a tool's orders to a forge", () => {
  for (const [answer, inert] of [
    ['Fixes #12.', 'Fixes (see #12).'],
    ['CLOSED: acme/shop#1, resolves\nGH-2', 'CLOSED (see acme/shop#1), resolves (see GH-2)'],
    ['Implements issue #3', 'Implements (see issue #3)'],
    ['fix https://github.com/acme/shop/issues/4', 'fix (see https://github.com/acme/shop/issues/4)'],
    ['[skip ci] [CI SKIP] [no ci] [skip actions] ***NO_CI***', '(skip ci) (CI SKIP) (no ci) (skip actions) (NO_CI)'],
    ['a\nskip-checks: true\nCo-authored-by: A <a@b>', 'a\nskip-checks - true\nCo-authored-by - A <a@b>'],
    ['Quorate-Change: abc', 'Quorate-Change - abc'],
  ] as const)
    it(`are inert in ${JSON.stringify(answer)}`, () => {
      expect([withoutDirectives(answer, 'Mend it.'), withoutDirectives(inert, '')]).to.deep.equal([inert, inert]);
    });

  it('leave other words alone', () => {
    const answer = 'Fixed the parser (see #12), so `list[skip]` and [no more] work. It fixes UTF-8 input.';

    expect(withoutDirectives(answer, '')).to.equal(answer);
  });

  it('stay if the submitter has written them, and no shorter ones', () => {
    expect(withoutDirectives('Fixes #12, Fixes #1 [skip ci]', 'Fixes #12 [skip ci]')).to.equal('Fixes #12, Fixes (see #1) [skip ci]');
  });

  it('are found around a control character, and a landing finds none in what a worker has written', () => {
    const task = { id: 't', type: 'fix', payload: 'Closes #7' };

    const message = commitMessage(task, 'Fix\u0007es #12', new SecretValues({}));

    expect([message, inertMessage(task, message)]).to.deep.equal(['Closes #7\n\nFixes (see #12)\n\nQuorate-Task: t', message]);
  });
});
