import { expect } from 'chai';
import { dueOf, type Member, objectionTo, type Picture, type Wish } from '../../../daemon/upgrade/order.ts';

const forward: Wish = { isBack: false, without: [], release: 5 };
const back: Wish = { ...forward, isBack: true };

/** Five voters in two zones, of which `a` leads, and a learner, at state version 4. */
function cluster(changes: Readonly<Record<string, Partial<Member>>> = {}, upgraded?: readonly string[]): Picture {
  const zones = { a: '1', b: '2', c: '1', d: '2', e: '1', learner: '2' };
  const members = Object.entries(zones).map(
    ([name, zone]): Member => ({
      nodeId: name,
      name,
      voter: name !== 'learner',
      labels: { zone },
      knows: 4,
      flaw: undefined,
      ...changes[name],
    }),
  );
  const rows = members.map(({ name }) => ({ node: name, fresh: true, hears: Object.keys(zones) }));
  return { members, leader: 'a', stateVersion: 4, upgraded, rows };
}

const dead = { knows: 0, flaw: 'no answer' };
const order = (picture: Picture, wish = forward): string =>
  dueOf(picture, wish)
    .map(({ name }) => name)
    .join(' ');
const objection = (picture: Picture, wish = forward): string | undefined => objectionTo(dueOf(picture, wish)[0], picture, wish);

describe('upgrade next: the order', () => {
  it('is learners, then followers zone by zone, then the leader', () => {
    expect(order(cluster())).to.equal('learner c e b d a');
  });

  it('tells the releases apart by their state versions, and by the round if those are equal', () => {
    expect(order(cluster({ c: { knows: 5 } }, ['e']))).to.equal('learner e b d a');
    expect(order(cluster({}, ['learner', 'c']))).to.equal('e b d a');
  });

  it('has nothing left if all know a newer state version, unless a new round begins', () => {
    const all = Object.fromEntries(cluster().members.map(({ name }) => [name, { knows: 5 }]));

    expect([order(cluster(all)), order(cluster(all, []))]).to.deep.equal(['', 'learner c e b d a']);
  });

  it('goes back the other way, and first for a canary that is down', () => {
    expect(order(cluster({}, ['learner', 'a', 'c', 'e']), back)).to.equal('e c learner a');
    expect(order(cluster({ c: dead }, ['learner', 'c', 'e']), back)).to.equal('c e learner');
  });

  it('passes a dead learner by, and a dead voter only by name and with a majority left', () => {
    expect(order(cluster({ learner: dead }))).to.equal('c e b d a');
    expect(objection(cluster({ learner: dead }))).to.equal(undefined);
    expect(objection(cluster({ learner: dead, d: dead }))).to.equal('d is not ready: no answer');
    expect(objection(cluster({ learner: dead, d: dead }), { ...forward, without: ['d'] })).to.equal(undefined);
    expect(objection(cluster({ learner: dead, b: dead, d: dead }), { ...forward, without: ['b', 'd'] })).to.equal(
      'without c, 2 of 5 voters would be ready; 3 required',
    );
  });

  it('names no voter while the others are ready, but hear only that one', () => {
    const picture = cluster({}, ['learner']);
    const rows = picture.rows.map((row) => (row.node === 'c' ? row : { ...row, hears: [row.node, 'c'] }));

    expect(objection({ ...picture, rows })).to.contain('without c, 1 of 5 voters would hear one leader');
  });

  it('refuses a release that is two state versions ahead, but lets it go back', () => {
    expect(objection(cluster(), { ...forward, release: 6 })).to.contain('finish the upgrade to 5 first');
    expect(objection(cluster({ c: { knows: 6 } }))).to.contain('finish the upgrade to 5 first');
    expect(objection(cluster({ c: { knows: 6 } }), back)).to.equal(undefined);
  });
});
