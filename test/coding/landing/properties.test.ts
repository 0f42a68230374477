// Seeded worlds of landings, with the invariants of `yard.ts`. `SEED=…` and `SEEDS=…` choose other worlds, and
// `guards.ts` shows that these worlds notice the loss of each guard.

import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../../src/client/index.ts';
import { SeededRandom, sample } from '../../../src/core/random.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { firstSeed } from '../../support/seeds.ts';
import {
  type ChangeKind,
  type Disturbance,
  forgeries,
  interceptSteps,
  type Landing,
  lossyResolvers,
  type Target,
  targets,
  Yard,
} from './yard.ts';

class Draws {
  readonly #random: SeededRandom;
  readonly #yard: Yard;

  constructor(seed: number, yard: Yard) {
    this.#random = new SeededRandom(seed);
    this.#yard = yard;
  }

  one<Item>(...items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] ?? expect.fail('nothing to draw');
  }

  async approved(kind: ChangeKind, onto?: Target): Promise<string> {
    const id = await this.#yard.make(kind, onto);
    await this.#yard.approve(id);
    return id;
  }

  /** A crash, a push or a reset, at any step of the next landing. */
  disturbance(onto: Target): Disturbance {
    const yard = this.#yard;
    let left = this.#random.below(120);
    const where = this.one('own-file', 'shared');
    const crash = () => yard.crash();
    return {
      when: () => left-- === 0,
      act: this.one<Disturbance['act']>(
        crash,
        crash,
        () => yard.personCommits(onto, where),
        () => yard.personResets(onto),
      ),
    };
  }

  /** Something that a worker or a person does, and then a landing of some changes. */
  async episode(): Promise<void> {
    const yard = this.#yard;
    const onto = this.one<Target>('main', ...targets);
    const id = await this.approved(
      this.one<ChangeKind>('plain', 'shared', 'shared', 'breaks-check', 'needs-helper', 'directive', this.one(...forgeries)),
      onto,
    );
    const some = sample([...yard.changes.keys()], 2, this.#random);
    await this.one<() => unknown>(
      () => yard.personCommits(onto, this.one('own-file', 'shared')),
      () => yard.personResets(onto),
      () => yard.personTakes(onto),
      () => yard.personSetsHelper(onto, this.one('removes', 'removes', 'restores')),
      () => yard.personReverts(onto, some[0] ?? id),
      () => yard.reject(some[0] ?? id),
    )();
    const landing: Landing = {
      onto,
      accepts: this.one(true, false),
      resolver: this.one('honest', 'honest', 'honest', 'hides-code', ...lossyResolvers),
      disturbance: this.disturbance(onto),
    };
    await yard.land([...new Set([...some, id])], landing);
  }
}

type Plot = (yard: Yard, draws: Draws) => Promise<unknown>;

const isPush = (when: 'before' | 'after') => (step: string) =>
  new RegExp(`^${when} git (push|update-ref) .*refs/heads/(quorate/landed/)?main\\b`).test(step);
const expectStates = (items: readonly { readonly state: string }[], ...states: string[]) =>
  expect(items.map(({ state }) => state)).to.deep.equal(states);

/** Each world begins with one of these, because chance alone seldom lines up their steps. `true`: it needs `--push`. */
const plots: readonly (readonly [name: string, plot: Plot, pushes?: boolean])[] = [
  [
    'forged files',
    async (yard, draws) => {
      const ids: string[] = [];
      await yard.land([await draws.approved('other-repository')]);
      expectStates(await yard.land([await draws.approved('orphan')]), 'failed');
      for (const kind of [...forgeries, 'directive'] as const) if (kind !== 'other-repository') ids.push(await draws.approved(kind));
      expect((await yard.land(ids)).at(-1)?.state).to.equal('merged');
    },
  ],
  [
    'a rejected change under a payload that looks like a resolution',
    async (yard) => {
      const rejected = await yard.make('plain');
      await yard.reject(rejected);
      const id = await yard.makeLookalikeOf(rejected);
      await yard.approve(id);
      expectStates(await yard.land([id]), 'merged');
    },
  ],
  [
    'forged resolutions',
    async (yard, draws) => {
      const ids = [await draws.approved('shared'), await draws.approved('shared')];
      await yard.personCommits('main', 'shared');
      await yard.land(ids.slice(0, 1), { resolver: 'hides-code' });
      await yard.land(ids.slice(1), { resolver: 'other-base' });
    },
  ],
  [
    'a resolution that no one approves, after a false trailer',
    async (yard, draws) => {
      const id = await draws.approved('shared');
      await yard.personCommits('main', 'shared', id);
      expectStates(await yard.land([id], { approvesResolutions: false }), 'unapproved');
    },
  ],
  [
    'a rogue holder that gives changes back',
    async (yard, draws) => {
      const ids = [await draws.approved('other-patch'), await draws.approved('plain')];
      await yard.land(ids, { rogue: 'conflict', meanwhile: () => yard.reject(ids[1] ?? '') });
      expectStates(await yard.land([await draws.approved('plain')], { rogue: 'feedback' }), 'merged');
    },
  ],
  [
    'a rogue holder that reports merges',
    async (yard, draws) => {
      const ids = [await draws.approved('shared'), await draws.approved('plain')];
      await yard.personCommits('main', 'shared');
      expectStates(await yard.land(ids, { rogue: 'merged', meanwhile: () => yard.reject(ids[1] ?? '') }), 'failed', 'rejected');
    },
  ],
  [
    'rejections during the check and just after the push',
    async (yard, draws) => {
      const inCheck = { when: (step: string) => step.startsWith('after note checking'), act: () => yard.rejectChecked() };
      expectStates(await yard.land([await draws.approved('plain')], { disturbance: inCheck }), 'rejected');
      const tooLate = { when: isPush('after'), act: () => yard.rejectChecked().then(() => yard.crash()) };
      expectStates(await yard.land([await draws.approved('plain')], { disturbance: tooLate }), 'merged');
    },
  ],
  [
    'resets just before a push, and between two changes',
    async (yard, draws) => {
      const reset = () => yard.personResets('main');
      await yard.personCommits('main', 'own-file');
      expectStates(await yard.land([await draws.approved('plain')], { disturbance: { when: isPush('before'), act: reset } }), 'merged');
      const ids = [await draws.approved('plain'), await draws.approved('plain')];
      const between = { when: (step: string) => step === 'after note merged', act: reset };
      expectStates(await yard.land(ids, { disturbance: between }), 'failed', 'merged');
    },
    true,
  ],
  [
    'a reset after the landing and its pruning, and a revert',
    async (yard, draws) => {
      const id = await draws.approved('plain');
      await yard.land([id]);
      yard.personResets('main');
      yard.collectGarbage();
      expectStates(await yard.land([id]), 'failed');
      expectStates(await yard.land([id]), 'merged');
      yard.personReverts('main', id);
      expectStates([...(await yard.land([id])), ...(await yard.land([id]))], 'failed', 'failed');
    },
    true,
  ],
  [
    "commits that the person drops from below Quorate's branch",
    async (yard, draws) => {
      const taken = await draws.approved('plain');
      await yard.land([taken]);
      yard.personTakes('main');
      yard.personResets('main');
      expectStates([...(await yard.land([taken])), ...(await yard.land([taken]))], 'failed', 'merged');
      await yard.personCommits('main', 'own-file');
      await yard.land([taken]);
      yard.personResets('main');
      expectStates(await yard.land([taken, await draws.approved('plain')]), 'merged', 'merged');
    },
    false,
  ],
  [
    'a change that fails the check',
    async (yard, draws) =>
      expectStates(await yard.land([await draws.approved('breaks-check')], { accepts: draws.one(true, false) }), 'merged'),
  ],
  [
    'a person who removes what a landed change needs',
    async (yard, draws) => {
      const id = await draws.approved('needs-helper');
      await yard.land([id]);
      yard.personSetsHelper('main', 'removes');
      await yard.land([id]);
      yard.personSetsHelper('main', 'restores');
      expectStates(await yard.land([id]), 'merged');
    },
    false,
  ],
  [
    'resolutions that remove files or take sides',
    async (yard, draws) => {
      const first = await draws.approved('shared');
      const rivals = new Map<string, Landing['resolver']>();
      for (const resolver of lossyResolvers) rivals.set(await draws.approved('shared'), resolver);
      for (const [id, resolver = 'honest'] of rivals)
        expectStates(await yard.land([first, id], { accepts: true, resolver }), 'merged', 'rejected');
    },
  ],
  [
    'a rejected change behind an empty one, and a search as the branch',
    async (yard, draws) => {
      const rejected = await yard.make('plain');
      const id = await yard.makeBehind(rejected);
      await yard.reject(rejected);
      await yard.approve(id);
      expectStates(await yard.land([id, await draws.approved('plain')], { rogue: 'searching-branch' }), 'failed', 'merged');
    },
  ],
];

describe('landing: seeded worlds @slow @soak', () => {
  let node: LocalNode;
  let client: QuorateClient;
  let restore: () => void;

  before(async () => {
    node = await localNode();
    client = createClient({ endpoints: [node.base] });
    restore = interceptSteps();
    await client.queues.set('default', { task: { backoff: { baseMs: 1, maxMs: 1 } } });
  });

  after(async () => {
    restore();
    client.close();
    await node.stop();
  });

  for (let seed = firstSeed; seed < firstSeed + Number(process.env['SEEDS'] ?? plots.length); seed++) {
    const [name, plot, needsPush] = plots[seed % plots.length] ?? expect.fail('no plot');
    const pushes = needsPush ?? new SeededRandom(-seed).below(2) === 0;

    it(`lands only what is approved, and says what has landed: seed ${seed}, ${pushes ? 'with' : 'without'} --push, ${name}`, async () => {
      const yard = new Yard(node.base, client, `w${seed}`, pushes);
      const draws = new Draws(seed, yard);
      try {
        await yard.start();
        await plot(yard, draws);
        await draws.episode();
      } catch (error) {
        if (error instanceof Error) error.message += `\n${yard.diary.join('\n')}`;
        throw error;
      } finally {
        await yard.stop();
      }
    });
  }
});
