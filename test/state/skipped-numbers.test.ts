import { expect } from 'chai';
import { Log } from '../support/state/log.ts';

const put = { op: 'PutKey', key: 'k', value: '', ifVersion: undefined } as const;

describe('state: a session whose client skips numbers', () => {
  it('forgets exactly the results that were acknowledged', () => {
    const log = new Log();
    const session = log.openSession();
    const keptAfter = (seq: number, acked: number): readonly number[] => {
      log.applyIn(session, seq, acked, put);
      return [...log.state.sessions].flatMap(({ results }) => [...results.keys()]);
    };
    for (const seq of [900, 1, 50, 7]) keptAfter(seq, 0);

    expect(keptAfter(21, 20)).to.deep.equal([900, 50, 21]);
    expect(keptAfter(30, 21)).to.deep.equal([900, 50, 30]);
    expect(keptAfter(60, 50)).to.deep.equal([900, 60]);
    expect(keptAfter(901, 900)).to.deep.equal([901]);
    expect(log.state.sessions.results).to.equal(1);
  });

  it('does not visit the results that stay with each command', () => {
    const log = new Log();
    const session = log.openSession();
    for (let i = 0; i < 100; i++) log.applyIn(session, 1e9 + i, 0, put);
    let visits = 0;
    for (const { results } of log.state.sessions) {
      const keys = results.keys.bind(results);
      const remove = results.delete.bind(results);
      results.keys = () => {
        visits += results.size;
        return keys();
      };
      results.delete = (seq) => {
        visits++;
        return remove(seq);
      };
    }

    for (let i = 1; i <= 100; i++) log.applyIn(session, 1e9, i % 2 === 0 ? 1000 * i : 1000 * (i - 1) + 90, put);

    expect(visits).to.be.below(500);
  });
});
