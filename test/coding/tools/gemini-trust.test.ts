import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { inheritedTrust } from '../../../src/coding/tools/presets/gemini.ts';

describe("executor: Gemini CLI's trust in a worktree", () => {
  let HOME: string;
  before(() => mkdirSync(join((HOME = mkdtempSync(join(tmpdir(), 'quorate-trust-'))), '.gemini')));
  after(() => rmSync(HOME, { recursive: true }));

  for (const [rules, isPassedOn, chosen] of [
    ['{"/code/shop": "TRUST_FOLDER"} // mine', true],
    ['{"/code/shop/web": "TRUST_PARENT"}', true],
    ['{"/code": "DO_NOT_TRUST", "/code/shop": "TRUST_FOLDER"}', true],
    ['{"/code": "TRUST_FOLDER", "/code/shop": "DO_NOT_TRUST"}', false],
    ['{"/code/shop": "TRUST_FOLDER", "/code/shop.work": "DO_NOT_TRUST"}', false],
    ['{"/code/sh": "TRUST_FOLDER"}', false],
    ['{"/code/shop": "TRUST_FOLDER"}', false, 'false'],
    ['{', false],
  ] as const)
    it(`is ${isPassedOn ? 'that of the checkout' : 'left to the tool'} with ${rules}${chosen ? " and the user's variable" : ''}`, () => {
      writeFileSync(join(HOME, '.gemini/trustedFolders.json'), rules);

      const variables = inheritedTrust({ HOME, QUORATE_CHECKOUT: '/code/shop', GEMINI_CLI_TRUST_WORKSPACE: chosen }, '/code/shop.work/fix');

      expect(variables).to.deep.equal(isPassedOn ? { GEMINI_CLI_TRUST_WORKSPACE: 'true' } : {});
    });
});
