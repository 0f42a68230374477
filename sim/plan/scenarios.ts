import { readdirSync, readFileSync } from 'node:fs';
import { codeOf } from '../../src/core/errors.ts';
import { floorVersion } from '../../src/state/versions.ts';
import { drawLinksPlan } from './draw-links.ts';
import { drawAttackedPlan, drawBarePlan, drawBetrayedPlan, drawPlan } from './draw-plan.ts';
import { drawRandomPlan } from './draw-random.ts';
import { drawRegionsPlan } from './draw-regions.ts';
import { ScenarioError } from './line-reader.ts';
import { parseScenario } from './plan-text.ts';
import type { Plan } from './plan.ts';

/** A named kind of run. Its plan may depend on the seed. */
export interface Scenario {
  readonly title: string;
  readonly plan: (seed: number, nodes: number | undefined, faultyMs: number | undefined) => Plan;
}

/** Scenario texts are not compiled: the compiled code finds them from `dist/bundle` or `dist/sim/plan`. */
const directories = ['../../sim/scenarios/', '../../../sim/scenarios/'].map((path) => new URL(path, import.meta.url));

const bare = (title: string, storage: Plan['storage']): Scenario => ({
  title,
  plan: (seed, nodes, faultyMs) => drawBarePlan(seed, nodes ?? (seed % 2 === 0 ? 3 : 5), faultyMs ?? 10_000, storage),
});

/** The seed chooses the state version, so that consecutive seeds open each one below the floor. */
const belowTheFloor = (seed: number): string => `
nodes 3
seconds 8
state ${1 + (seed % (floorVersion - 1))}
exact faults
clients writers 1 readers 1 agents 1 deciders 0 people 1
at 0s for 3s crash n3
at 5s for 1s crash leader`;

/** `random`, which draws all its faults from the seed, and every text in `sim/scenarios`. */
export const scenarios: ReadonlyMap<string, Scenario> = new Map<string, Scenario>([
  ['random', { title: 'faults of every kind, drawn from the seed', plan: drawRandomPlan }],
  ['bare-raft', bare('drawn faults for Raft alone, without tasks, watch and gossip; cheap runs', 'memory')],
  ['bare-store', bare('the same with the production store on simulated disks', 'level')],
  ['broken-links', { title: 'drawn networks that last until every node must report them rightly; cheap runs', plan: drawLinksPlan }],
  [
    'below-the-floor',
    {
      title: 'a log of an old state version serves no one until its last voter is back, and then rises to the floor',
      plan: (seed: number, nodes: number | undefined, faultyMs: number | undefined) =>
        scenarioOf(belowTheFloor(seed)).plan(seed, nodes, faultyMs),
    },
  ],
  [
    'attackers',
    {
      title: 'up to F members send lies, with drawn faults besides; short runs',
      plan: (seed: number, nodes: number | undefined, faultyMs: number | undefined) =>
        drawAttackedPlan(seed, nodes ?? (seed % 4 === 0 ? 7 : 4), faultyMs ?? 4000),
    },
  ],
  [
    'traitors',
    {
      title: 'up to F members lie in every field, also as leaders; no node may throw, and votes stay safe',
      plan: (seed: number, nodes: number | undefined, faultyMs: number | undefined) => drawBetrayedPlan(seed, nodes ?? 4, faultyMs ?? 6000),
    },
  ],
  [
    'regions',
    {
      title: 'regions with spares, one of which is lost; some with other faults, certificates or an upgrade; short runs',
      plan: (seed: number, nodes: number | undefined, faultyMs: number | undefined) => {
        if (nodes !== undefined) throw new ScenarioError('the seed draws the nodes of each region; leave out their number');
        return drawRegionsPlan(seed, faultyMs ?? 10_000);
      },
    },
  ],
  [
    'cells',
    {
      title: 'two or four cells with drawn faults; clients use any node, and repeat through others',
      plan: (seed: number, nodes: number | undefined, faultyMs: number | undefined) =>
        withCells(drawPlan(seed, nodes ?? 3, faultyMs ?? 6000), seed),
    },
  ],
  ...texts(),
]);

/** The scenarios that `quorate sim list` shows without `--all`, in its order. */
export const firstScenarios: readonly string[] = [
  'split-brain',
  'even-split',
  'isolate-leader',
  'one-way',
  'bridge',
  'flapping',
  'kill-leader',
  'paused-leader',
  'power-loss',
  'lost-disk',
  'three-cities',
  'random',
];

/** Cells need the newest state version, and have clients of their own, who count on the usual limits. */
function withCells({ stateVersion: _version, release: _release, limits: _limits, ...plan }: Plan, seed: number): Plan {
  const clients = { writers: 1, readers: 0, agents: 0, deciders: 0, people: 0 };
  return { ...plan, cells: seed % 8 === 0 ? 4 : 2, clients, steps: plan.steps.filter(({ action }) => action.kind !== 'install') };
}

/** Makes a scenario of a text. The number of nodes and the duration can be overridden; the steps stay. */
export function scenarioOf(text: string): Scenario {
  if (text.replaceAll(/#.*/g, '').trim() === '') throw new ScenarioError('the scenario is empty');
  const plan = parseScenario(text);
  return {
    title: plan.title,
    plan(_seed, nodes, faultyMs) {
      const overrides = [
        ...(nodes === undefined ? [] : [`nodes ${nodes}${plan.founders < plan.nodes ? ` founders ${plan.founders}` : ''}`]),
        ...(faultyMs === undefined ? [] : [`seconds ${faultyMs / 1000}`]),
      ];
      return overrides.length === 0 ? plan : parseScenario(text, overrides);
    },
  };
}

function texts(): [string, Scenario][] {
  for (const directory of directories) {
    try {
      const names = readdirSync(directory).filter((name) => name.endsWith('.txt'));
      return names.toSorted().map((name) => [name.slice(0, -'.txt'.length), scenarioOf(readFileSync(new URL(name, directory), 'utf8'))]);
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error;
    }
  }
  return [];
}
