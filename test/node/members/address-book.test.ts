import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { AddressBook, type OwnView } from '../../../src/node/members/address-book.ts';
import type { CurrentMember } from '../../../src/node/members/genesis.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import { type MemberInfo, MemberTable } from '../../../src/state/members.ts';

const info = (name: string, port = 1): MemberInfo => ({ nodeId: nodeId(name), name, http: `http://h:${port}`, peer: `h:${port}` });
const voter = (name: string, port = 1): CurrentMember => ({ ...info(name, port), voter: true });

/** A node whose log has these voters at `index`, and whose table has the joined members. */
function own(index: number, voters: readonly string[], joined: readonly MemberInfo[] = []): OwnView {
  const table = new MemberTable();
  for (const member of joined) table.put({ ...member, promote: true });
  return { index, configuration: configurationOf(voters.map((name) => nodeId(name))), table };
}

const names = (members: readonly MemberInfo[]): string[] => members.map(({ name }) => name);

describe('node: address book', () => {
  it('prefers the log if it is newer than the received addresses', () => {
    const book = new AddressBook([info('a')], { index: 5, members: [voter('a'), voter('b')] });

    const roster = book.roster(own(9, ['a', 'c'], [info('c', 3)]));

    expect(roster).to.deep.equal({ index: 9, members: [voter('a'), voter('c', 3)] });
  });

  it('talks with those it was told of and those of its log while its log is behind', () => {
    const book = new AddressBook([info('a'), info('b')], { index: 9, members: [voter('a'), voter('c')] });

    expect(names(book.peers(nodeId('a'), own(2, ['a', 'b'])))).to.have.members(['b', 'c']);
    expect(names(book.peers(nodeId('a'), own(9, ['a', 'c'])))).to.deep.equal(['c']);
  });

  it('keeps the address of a member that a dishonest leader takes out of the table', () => {
    const book = new AddressBook([info('a')], undefined);
    const before = book.roster(own(5, ['a', 'c'], [info('c', 3)]));

    expect(book.roster(own(6, ['a', 'c'])).members).to.deep.equal(before.members);
    expect(names(book.roster(own(7, ['a'])).members)).to.deep.equal(['a']);
  });

  it('shows members by their first names if a liar has swapped their names', () => {
    const named = (id: string, name: string): MemberInfo => ({ ...info(id), name });
    const book = new AddressBook([named('a', 'one'), named('b', 'two')], undefined);
    const shown = (voters: string[], ...records: MemberInfo[]) => names(book.roster(own(5, voters, records)).members);

    expect(shown(['a', 'b', 'c'], named('c', 'three'))).to.deep.equal(['one', 'two', 'three']);
    expect(shown(['a', 'b', 'c'], named('a', 'three'), named('b', 'new'), named('c', 'one'))).to.deep.equal(['one', 'new', 'three']);
    expect(shown(['a', 'b', 'c', 'd'], named('a', 'b'), named('d', 'two'), named('c', 'x'))).to.deep.equal(['one', 'two', 'x', 'd']);
    expect(shown(['b', 'c'], named('c', 'one'))).to.deep.equal(['two', 'one']);
  });

  it('believes a later roster of the only voter that it needs, and no earlier one', () => {
    const book = new AddressBook([info('a'), info('b')], { index: 5, members: [voter('a'), voter('b')] });
    const view = own(0, ['a', 'b']);

    expect(book.hear(nodeId('b'), { index: 5, members: [voter('b')] }, view)).to.equal(false);
    expect(book.hear(nodeId('b'), { index: 6, members: [voter('a'), voter('c')] }, view)).to.equal(true);
    expect(book.roster(view)).to.deep.equal({ index: 6, members: [voter('a'), voter('c')] });
  });

  describe('with four voters, one of which may lie', () => {
    const all = ['a', 'b', 'c', 'd'];
    const self = nodeId('a');
    const view = own(5, all);
    const bookOf = () =>
      new AddressBook(
        all.map((name) => info(name)),
        undefined,
      );
    const without = (...gone: string[]) => all.filter((name) => !gone.includes(name)).map((name) => voter(name));

    it('is removed when two voters say so, and not by one', () => {
      const book = bookOf();

      book.hear(nodeId('b'), { index: 2 ** 50, members: without('a') }, view);
      expect(names(book.peers(self, view))).to.have.members(['b', 'c', 'd']);

      book.hear(nodeId('c'), { index: 7, members: without('a').toReversed() }, view);
      expect(book.peers(self, view)).to.deep.equal([]);
      // The liar's index doesn't outlast the log.
      expect(book.roster(own(8, all)).members).to.have.length(4);
    });

    it('dials a node that one voter names, and lets it in when a second one does', () => {
      const book = bookOf();
      const members = [...without(), voter('e')];
      const known = () => book.peers(self, view).find(({ name }) => name === 'e')?.dialOnly;

      book.hear(nodeId('b'), { index: 6, members }, view);
      book.hear(nodeId('b'), { index: 7, members }, view);
      expect(known()).to.equal(true);
      expect(book.isVoter(nodeId('e'), view)).to.equal(true);

      book.hear(nodeId('c'), { index: 7, members }, view);
      expect(known()).to.equal(false);
    });

    it('forgets the roster of a voter that is removed, although no log reaches its index', () => {
      const book = bookOf();
      const after = own(9, ['a', 'c', 'd']);

      book.hear(nodeId('b'), { index: 2 ** 50, members: [...without(), voter('e')] }, view);

      expect(['b', 'e'].filter((name) => book.isVoter(nodeId(name), after))).to.deep.equal([]);
      expect(names(book.peers(self, after))).to.have.members(['c', 'd']);
    });

    it('ignores strangers, unless the operator named them', () => {
      const book = bookOf();
      const roster = { index: 9, members: [...without(), voter('e')] };

      expect(book.hear(nodeId('e'), roster, view)).to.equal(false);
      expect(names(book.peers(self, view))).to.have.members(['b', 'c', 'd']);

      expect(book.hear(nodeId('e'), roster, view, true)).to.equal(true);
      expect(names(book.peers(self, view))).to.have.members(['b', 'c', 'd', 'e']);
    });
  });

  it('sends nothing once the node is no longer a member', () => {
    const book = new AddressBook([info('a'), info('b')], undefined);

    expect(book.peers(nodeId('a'), own(7, ['b']))).to.deep.equal([]);
  });

  it('talks with a voter that was removed with it, until its log has left the joint configuration', () => {
    const founders = ['a', 'b', 'c', 'd'].map((name) => info(name));
    const book = new AddressBook(founders, { index: 6, members: [voter('c'), voter('d')] });
    const after = own(6, ['c', 'd']);
    const outgoing = ['a', 'b', 'c'].map((name) => nodeId(name));
    const joint = { ...after, index: 5, configuration: { ...after.configuration, outgoing } };

    expect(book.peers(nodeId('a'), joint)).to.deep.equal([{ ...info('b'), voter: false, dialOnly: false }]);
    expect(book.peers(nodeId('a'), after)).to.deep.equal([]);
  });

  it('finds a member that has moved where the log says', () => {
    const book = new AddressBook([info('a'), info('b', 1)], undefined);

    expect(book.peers(nodeId('a'), own(7, ['a', 'b'], [info('b', 2)]))[0]?.peer).to.equal('h:2');
  });

  it('finds one node as it finds all of them', () => {
    const book = new AddressBook([info('a'), info('b')], { index: 5, members: [voter('b', 2), voter('c')] });
    const { table } = own(9, ['a'], [info('c', 3), info('d')]);

    for (const [id, member] of book.all(table)) expect(book.get(id, table)).to.include(member);
    expect(book.get(nodeId('x'), table)).to.equal(undefined);
  });
});
