import { expect } from 'chai';
import { agentId } from '../../src/core/ids.ts';
import { prefixOf, Reservations } from '../../src/state/reservations.ts';

const reservationOf = (fence: number, agent: string, path: string, isShared = false) => ({
  fence,
  agent: agentId(agent),
  path,
  isShared,
  why: undefined,
  untilTs: fence,
});

describe('state: conflicts of reservations', () => {
  it('are the oldest that a comparison with all reservations finds', () => {
    const table = new Reservations();
    const paths = ['a/b/c', 'a/bc', 'a/b*', 'b', 'a/b', 'ab/*', 'a*', 'a', 'c/d', '**'];
    const all = Array.from({ length: 60 }, (_, i) => reservationOf(i + 1, `a${i % 3}`, paths[i % 10] ?? '', i % 4 === 0));
    for (const each of [...all, ...all.slice(5, 20)]) table.put({ ...each });

    for (const gone of all) {
      for (const wish of all) {
        const wanted = prefixOf(wish.path);
        const others = table.all().filter(({ agent, isShared }) => agent !== wish.agent && !(isShared && wish.isShared));
        expect(table.conflictOf(wish)).to.equal(
          others.find(({ path }) => prefixOf(path).startsWith(wanted) || wanted.startsWith(prefixOf(path))),
        );
      }
      table.delete(gone);
    }
  });

  it('are found without a look at all that a pattern covers, or that cover it', () => {
    const table = new Reservations();
    let looks = 0;
    for (let at = 1; at <= 2000; at++)
      table.put({
        ...reservationOf(at, `a${at % 7}`, at % 2 === 0 ? `lib/${at}` : `lib/*${at}`, true),
        get fence() {
          looks++;
          return at;
        },
      });
    const found = () => ['**', 'lib/x'].map((path) => table.conflictOf(reservationOf(0, 'a1', path))?.path);
    found();
    table.delete(reservationOf(2, 'a2', 'lib/2'));
    looks = 0;

    expect(found()).to.deep.equal(['lib/*3', 'lib/*3']);
    expect(looks).to.be.lessThan(1000);
  });

  it('are found without a look at the reservations of other files', () => {
    const table = new Reservations();
    let looks = 0;
    for (let fence = 1; fence <= 1000; fence++)
      table.put({
        ...reservationOf(fence, 'a', `lib/${fence}`),
        get agent() {
          looks++;
          return agentId('a');
        },
      });
    looks = 0;

    expect(table.conflictOf(reservationOf(0, 'b', 'lib/999/x'))?.fence).to.equal(999);
    expect(looks).to.be.lessThan(10);
  });
});
