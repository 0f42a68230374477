import { expect } from 'chai';
import { payloadDigest } from '../../src/byzantine/certificates/guard.ts';
import { meaningOf } from '../../src/core/vote-meaning.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { certificateDocument } from '../../src/verify/document.ts';
import { verifyCommit } from '../../src/verify/index.ts';
import { Electorate } from '../support/votes/electorate.ts';

const electorate = new Electorate(4);
const commit = 'c'.repeat(40);
const other = 'd'.repeat(40);
// Spelled out, because certificates that exist depend on these bytes.
const payloadOf = (hash: string, check = 'passed', repository = 'shop'): string =>
  `{"repository":"${repository}","commit":"${hash}","check":"${check}"}`;
const usual = { kind: 'change', subject: `change:fix@7@${commit}`, payload: payloadOf(commit), outcome: 0, notAfterMs: 9000 };

describe('verify: the approval of one commit', () => {
  for (const [what, changes, objections] of [
    ['this commit', {}, []],
    ['this commit without a check', { payload: payloadOf(commit, 'none') }, []],
    ['another commit', { subject: `change:fix@${other}`, payload: payloadOf(other) }, ['other_subject']],
    ['another commit in the subject', { subject: `change:fix@${commit}@${other}` }, ['other_subject']],
    ['another commit in the payload', { payload: payloadOf(other) }, ['other_payload']],
    ['another repository', { payload: payloadOf(commit, 'passed', 'fork') }, ['other_payload']],
    ['a failed check', { payload: payloadOf(commit, 'failed') }, ['other_payload']],
    ['another kind', { kind: 'decision' }, ['other_kind']],
    ['a rejection', { outcome: 1 }, ['other_outcome']],
    ['a time that is over', { notAfterMs: 1 }, ['too_late']],
  ] as const)
    it(`${objections.length === 0 ? 'takes' : 'refuses'} a certificate of ${what}`, () => {
      const { subject, payload, outcome, ...terms } = { ...usual, ...changes };
      const proposal = electorate.proposal({ ...terms, items: [{ subject, payloadDigest: payloadDigest(nodeHashes, payload) }] });
      const file = JSON.stringify(certificateDocument(electorate.certificate({ proposal, outcome: [outcome] }), electorate.configuration));

      const verdict = verifyCommit(file, electorate.genesis, { repository: 'shop', commit, nowMs: 5000 });

      expect(verdict.valid ? [] : verdict.objections.map(({ code }) => code)).to.deep.equal(objections);
    });

  it('tells a judge how to read exactly that commit', () => {
    const [same, different] = [commit, other].map((hash) => meaningOf({ ...usual, payload: payloadOf(hash), payloadDigest: '' }, String));

    expect(same).to.contain(`quorate task diff fix@7 --commit ${commit}`);
    expect(different).to.match(/^nothing/);
  });
});
