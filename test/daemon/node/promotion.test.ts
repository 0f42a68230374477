import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createKey } from '../../../daemon/node/genesis.ts';
import { type Answer, type Candidate, refusalOf } from '../../../daemon/node/promotion-guard.ts';
import { readSigner, requestText, type Signer } from '../../../daemon/node/recovery-keys.ts';
import { defined } from '../../../src/core/assert.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { Seats } from '../../../src/registry/seats.ts';
import { skipAhead } from '../../../src/state/successor.ts';
import { fenceOf, indexOfFence, maxAssignmentsPerCommand } from '../../../src/tasks/task.ts';
import { latestMembers, verifyPromotion } from '../../../src/verify/index.ts';
import { type Promotion, type PromotionRequest, requestBytes, sealBytes } from '../../../src/verify/promotion.ts';
import { run } from '../../support/processes/run.ts';

describe('daemon: the guard of a promotion', () => {
  const memberOf = (number: number) => ({ nodeId: nodeId(`n${number}`), name: `n${number}`, http: `http://n${number}` });
  const end = { term: 2, index: 10, isIncomplete: false };
  const candidate = { genesis: { clusterId: 'old' }, nodeId: nodeId('n1'), members: [1, 2, 3, 4, 5].map(memberOf), end, force: false };
  const up = (number: number, { term = 2, index = 10, leaderMs = 60_000, isWhole = true, clusterId = 'old' } = {}): Answer => ({
    member: memberOf(number),
    standing: { clusterId, promotions: [], node: { nodeId: `n${number}`, logEnd: { term, index }, isWhole, leaderMs } },
  });
  const cases: readonly (readonly [string, readonly Answer[], Partial<Candidate>, RegExp])[] = [
    ['passes an equal log', [up(2)], {}, /^$/],
    ['refuses if the node completes a majority', [up(2), up(3)], { force: true }, /majority is not lost/],
    ['counts no voter that lost its store', [up(2), up(3, { isWhole: false })], {}, /^$/],
    ['ignores another cluster at an old address', [up(2, { clusterId: 'other', leaderMs: 0 })], {}, /^$/],
    ['refuses if a node had a leader in the last minute', [up(2, { leaderMs: 59_000 })], { force: true }, /n2 had a leader/],
    ['passes a node that has just started with an empty volume', [up(2, { term: 0, index: 0, leaderMs: 0, isWhole: false })], {}, /^$/],
    ['refuses the shorter log', [up(2, { index: 11 })], {}, /log of n2 ends later/],
    ['compares terms first', [up(2, { term: 3, index: 9 })], {}, /log of n2 ends later/],
    ['passes a longer log of an earlier term', [up(2, { term: 1, index: 99 })], {}, /^$/],
    ['passes the shorter log by force', [up(2, { index: 11 })], { force: true }, /^$/],
    ['refuses while the node itself runs', [up(1)], { force: true }, /n1 still runs/],
    ['counts a voter with two addresses once', [up(2), up(2)], { members: [1, 2, 2, 3, 4].map(memberOf) }, /^$/],
    ['refuses if the list of members and the log are damaged', [], { isListDamaged: true, end: { ...end, damage: 'x' } }, /both damaged/],
    ['refuses while a node is starting', [{ member: memberOf(2), standing: 'unclear' }], {}, /doesn't say where its log ends/],
  ];
  for (const [title, answers, changed, told] of cases)
    it(title, () => expect(refusalOf({ ...candidate, ...changed }, answers)?.message ?? '').to.match(told));
});

describe('daemon: the signatures of a promotion', () => {
  let directory: string;
  const signers = new Map<string, Signer>();
  const signer = (name: string): Signer => defined(signers.get(name), 'it has a key');
  const second = '00000000-0000-4000-8000-000000000002';

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-promotion-'));
    for (const name of ['ann', 'bob', 'cem', 'node', 'stranger']) {
      await createKey(join(directory, name));
      signers.set(name, await readSigner(join(directory, name)));
    }
  });
  after(() => rm(directory, { recursive: true }));

  const requestOf = (changed: Partial<PromotionRequest> = {}): PromotionRequest => ({
    oldCluster: 'first',
    epoch: 0,
    nodeId: signer('node').id,
    http: 'http://node',
    term: 2,
    index: 10,
    newCluster: second,
    notAfterMs: 4e12,
    signatures: [],
    ...changed,
  });

  function signedBy(names: readonly string[], request = requestOf(), atMs = 1): Promotion {
    const signatures = names.map((name) => ({ key: signer(name).id, signature: signer(name).sign(requestBytes(request)) }));
    return { ...request, signatures, atMs, seal: signer('node').sign(sealBytes(request, atMs)), oldMembers: [] };
  }

  const genesisOf = (clusterId: string, more: object): string =>
    JSON.stringify({
      version: 1,
      clusterId,
      members: [{ nodeId: signer('node').id }],
      recovery: { keys: ['ann', 'bob', 'cem'].map((name) => signer(name).id), quorum: 2 },
      ...more,
    });
  const first = (): string => genesisOf('first', { members: [{ nodeId: signer('stranger').id }] });
  const both = ['ann', 'bob'];

  it('are followed over several promotions, to the members of the last', () => {
    const promotions = [signedBy(both), signedBy(['bob', 'cem'], requestOf({ oldCluster: second, newCluster: 'third' }))];
    const promoted = genesisOf('third', { promotions });

    expect(verifyPromotion(promoted, first())).to.deep.equal({ valid: true, promotions });
    expect(latestMembers(first(), { promoted })).to.deep.equal([signer('node').id]);
  });

  const flaws: readonly (readonly [string, () => Promotion, () => object])[] = [
    ['no one signed', () => signedBy([]), () => ({})],
    ['1 of the recovery keys signed; 2 required', () => signedBy(['ann']), () => ({})],
    ['has signed twice', () => signedBy(['ann', 'ann']), () => ({})],
    ['is not a recovery key', () => signedBy(['ann', 'stranger']), () => ({})],
    ['is not valid', () => ({ ...signedBy(both), http: 'http://elsewhere' }), () => ({})],
    ['after its time limit', () => signedBy(both, requestOf(), 5e12), () => ({})],
    ['has not confirmed', () => ({ ...signedBy(both), atMs: 2 }), () => ({})],
    ['its voters', () => signedBy(both), () => ({ members: [{ nodeId: signer('stranger').id }] })],
    ['its recovery keys', () => signedBy(both), () => ({ recovery: { keys: [signer('stranger').id], quorum: 1 } })],
  ];
  for (const [detail, promotion, more] of flaws) {
    it(`are rejected: ${detail}`, () => {
      const verdict = verifyPromotion(genesisOf(second, { promotions: [promotion()], ...more() }), first());

      expect(verdict).to.have.property('detail').that.contains(detail);
    });
  }

  it('are given by one key to one node only, and not after the time limit', async () => {
    const sign = async (changed: Partial<PromotionRequest>, ...flags: string[]): Promise<number> => {
      await writeFile(join(directory, 'request'), requestText(requestOf(changed)));
      return (await run('dr', 'sign', join(directory, 'request'), '--key', join(directory, 'ann'), ...flags)).code;
    };

    const codes = [
      await sign({ notAfterMs: 1 }),
      await sign({}),
      await sign({}),
      await sign({ index: 9 }),
      await sign({ index: 9 }, '--force'),
    ];

    expect(codes).to.deep.equal([7, 0, 0, 5, 0]);
  });
});

describe('state: the fences of a recovered cluster', () => {
  const ts = Date.UTC(2027, 0);
  const firstAfter = (index: number, savedTs: number, unixMs: number): number =>
    skipAhead({ seats: new Seats(), ts: savedTs }, index, { unixMs });

  it('are higher after the later of two restores, whichever backups of a cluster they use', () => {
    const hourMs = 3_600_000;
    for (const founded of [0, 1e12, firstAfter(500, ts - hourMs, ts)]) {
      const old = { index: founded + 100, ts: ts + hourMs };
      const recent = { index: founded + 5_000_000, ts: ts + 2 * hourMs };

      const firsts = [old, old, recent, old, recent].map((saved, second) =>
        firstAfter(saved.index, saved.ts, ts + 3 * hourMs + 1000 * second),
      );

      expect(firsts.slice(1).map((first, at) => first - (firsts[at] ?? 0))).to.deep.equal([10_000, 10_000, 10_000, 10_000]);
      expect(firsts[0]).to.be.at.least(recent.index + 1e12);
    }
  });

  it('rise and stay exact, however often it is recovered', () => {
    const firsts = [2 ** 36 - 1];
    while (firsts.length < 20) firsts.push(firstAfter(firsts.at(-1) ?? 0, ts, ts));

    for (let at = 1; at <= 7; at++) expect((firsts[at] ?? 0) - (firsts[at - 1] ?? 0)).to.be.at.least(1e12);
    for (const index of firsts) {
      const last = fenceOf(index, maxAssignmentsPerCommand - 1);
      expect(fenceOf(index + 1, 0)).to.be.within(last + 1, Number.MAX_SAFE_INTEGER);
      expect(indexOfFence(last)).to.equal(index);
    }
  });
});
