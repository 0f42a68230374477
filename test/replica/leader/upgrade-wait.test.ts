import { expect } from 'chai';
import { UpgradeWait } from '../../../src/replica/leader/upgrade-wait.ts';

describe('replica: the wait before an upgrade finishes by itself', () => {
  let text: string | undefined;
  beforeEach(() => (text = undefined));

  /** The wait of a new process. */
  const started = () =>
    new UpgradeWait({
      read: (_name, done) => done(undefined, text),
      write(_name, written, done) {
        text = written;
        done(undefined);
      },
    });

  it('goes on through restarts of a node that leads each term', () => {
    const elapsed = [0, 1, 2].map((day) => started().elapsedMs(9, 5 + day, 1000 + 100 * day));

    expect(elapsed).to.deep.equal([0, 100, 200]);
  });

  it('begins anew after a term without this release as leader, and for another version', () => {
    started().elapsedMs(9, 5, 1000);

    expect([started().elapsedMs(9, 7, 2000), started().elapsedMs(10, 8, 3000)]).to.deep.equal([0, 0]);
  });

  it('begins anew once a member has gone back, also if the leader restarts then', () => {
    const wait = started();
    wait.elapsedMs(9, 5, 1000);

    wait.restart();

    expect(started().elapsedMs(9, 6, 2000)).to.equal(0);
  });

  it('begins anew with a damaged file', () => {
    text = '9 5 10';

    expect(started().elapsedMs(9, 6, 2000)).to.equal(0);
  });
});
