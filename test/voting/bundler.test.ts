import { expect } from 'chai';
import { failure } from '../../src/core/errors.ts';
import { Bundler } from '../../src/voting/bundler.ts';
import { ordinaryRequest } from '../support/votes/vote-network.ts';

/** A bundler whose proposals are saved at once, and whose timers and certificates the test controls. */
function bundling(refusal?: object) {
  const timers: { readonly job: () => void; readonly ms: number }[] = [];
  const sizes: number[] = [];
  const certify: (() => void)[] = [];
  const answers: unknown[] = [];
  const bundler = new Bundler({
    ownBallots: { isAutoApprovedByAll: () => true },
    voteProposer: {
      refusal: () => undefined,
      openBundle: ({ length }: readonly unknown[], done: (answer: unknown) => void) =>
        done(refusal ?? { ok: true, value: `vote ${sizes.push(length)}` }),
    },
    certificates: { watch: (_: string, listener: () => void) => certify.push(listener) },
    defer: (job: () => void, ms: number) => timers.push({ job, ms }),
  } as never);
  const add = (count = 1, kind = 'release'): void => {
    for (let added = 0; added < count; added++) bundler.add({ ...ordinaryRequest, kind }, (answer) => answers.push(answer));
  };
  return { bundler, timers, sizes, certify, answers, add };
}

describe('votes: the requests that wait for a bundle', () => {
  it('go out when the last undecided bundle has its certificate, and the next request at once', () => {
    const { timers, sizes, certify, add } = bundling();
    for (const at of [0, 1]) {
      add();
      timers[at]?.job();
    }
    add(2);
    add(3, 'other');

    const opened = [0, 1].map((at) => (certify[at]?.(), [...sizes]));
    for (const at of [2, 3]) certify[at]?.();
    add();

    expect(opened).to.deep.equal([
      [1, 1],
      [1, 1, 2, 3],
    ]);
    expect(timers.map(({ ms }) => ms)).to.deep.equal([0, 50, 200, 200, 0]);
  });

  it('are not sent early by the timer of a bundle that was full before its time', () => {
    const { timers, sizes, add } = bundling();
    add(1025);

    const opened = [0, 1, 1].map((at) => (timers[at]?.job(), [...sizes]));

    expect(opened).to.deep.equal([[1024], [1024, 1], [1024, 1]]);
  });

  it('all learn why their bundle could not be opened', () => {
    const refusal = { ok: false, failure: failure('overloaded', 'too many votes') };
    const { timers, answers, add } = bundling(refusal);
    add(2);

    timers[0]?.job();

    expect(answers).to.deep.equal([refusal, refusal]);
  });

  it('fail at the end of the epoch, once', () => {
    const { bundler, timers, sizes, answers, add } = bundling();
    const why = failure('unavailable', 'the members have changed');
    add(2);

    bundler.end(why);
    timers[0]?.job();

    expect([sizes, answers]).to.deep.equal([[], [0, 1].map(() => ({ ok: false, failure: why }))]);
  });
});
