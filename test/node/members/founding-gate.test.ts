import { expect } from 'chai';
import { firstStart, FoundingGate, type FoundingTerms } from '../../../src/node/members/founding-gate.ts';

describe('node: the gate of a founding', () => {
  let nowMs = 0;
  const listening = { objection: undefined, listenMs: 3000 };
  const gateOf = (terms: FoundingTerms, kind: 'empty-volume' | 'maybe-new' = 'empty-volume') =>
    new FoundingGate(terms, { kind, nonce: 1 }, { monotonicMs: () => nowMs });

  it('is open at once for a first start', () => {
    expect(gateOf(firstStart, 'maybe-new').verdict).to.deep.equal({ is: 'permitted' });
  });

  it('opens once the node has listened for long enough, counted from the opening of its port', () => {
    const gate = gateOf(listening);
    nowMs += 10_000;
    gate.start();

    const verdicts = [2999, 1].map((ms) => {
      nowMs += ms;
      return gate.verdict.is;
    });

    expect(verdicts).to.deep.equal(['listening', 'permitted']);
  });

  for (const [sign, show] of [
    ['a dial of a stranger', (gate: FoundingGate) => gate.onStranger()],
    ['a list of members', (gate: FoundingGate) => gate.onRoster({ index: 5 })],
  ] as const)
    for (const kind of ['empty-volume', 'maybe-new'] as const)
      it(`stays closed after ${sign}, for a store that is ${kind}`, () => {
        const gate = gateOf(listening, kind);
        gate.start();

        show(gate);
        nowMs += 60_000;

        expect(gate.verdict.is).to.equal('refused');
      });

  it("follows a deployment's objection, except in a first start that was interrupted", () => {
    const terms = { objection: 'it has grown', listenMs: 0 };

    expect(gateOf(terms).verdict).to.deep.equal({ is: 'refused', objection: { from: 'terms', reason: 'it has grown' } });
    expect(gateOf(terms, 'maybe-new').verdict).to.deep.equal({ is: 'permitted' });
  });
});
