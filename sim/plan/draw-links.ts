import { SeededRandom } from '../../src/core/random.ts';
import { type Action, calmPlan, type Plan, type Step } from './plan.ts';

// Long enough for all checks of `LinksAreKnown`.
const wholeMs = 2700;
const phaseMs = 4700;

/** One drawn network after the other, each for so long that all nodes must report it rightly. */
export function drawLinksPlan(seed: number, nodes = 3 + (seed % 3), faultyMs = wholeMs + 2 * phaseMs): Plan {
  const random = new SeededRandom(seed);
  const steps: Step[] = [];
  for (let atMs = wholeMs; atMs < faultyMs; atMs += phaseMs) {
    const isFlapping = random.below(12) === 0;
    const spans = isFlapping ? [0, 800, 1600].map((afterMs) => ({ atMs: atMs + afterMs, forMs: 600 })) : [{ atMs, forMs: phaseMs }];
    const actions = drawNetwork(random, nodes);
    steps.push(...spans.flatMap((span) => actions.map((action) => ({ ...span, action }))));
  }
  const clients = { writers: 1, readers: 0, agents: 0, deciders: 0, people: 0 };
  return { ...calmPlan, title: `drawn from seed ${seed}`, nodes, founders: nodes, faultyMs, clients, steps };
}

/**
 * Cuts single links one way or both ways, all between two sides, or all but a ring. In a ring no leader is better than
 * another, so relays are needed. One node may be away besides.
 */
function drawNetwork(random: SeededRandom, nodes: number): readonly Action[] {
  const shape = (['sides', 'one way', 'ring'] as const)[random.below(5)] ?? 'both ways';
  const border = 1 + random.below(nodes);
  const isCut = (a: number, b: number): boolean => {
    if (shape === 'sides') return a < border && b >= border;
    return shape === 'ring' && nodes > 3 ? b - a > 1 && b - a < nodes - 1 : random.below(3) === 0;
  };
  const actions: Action[] = [];
  for (let a = 0; a < nodes; a++) {
    for (let b = shape === 'one way' ? 0 : a; b < nodes; b++) {
      if (a === b || !isCut(a, b)) continue;
      actions.push({ kind: 'cut', groups: [[a], [b]] });
      if (shape !== 'one way') actions.push({ kind: 'cut', groups: [[b], [a]] });
    }
  }
  const kind = (['pause', 'pause', 'crash', 'kill'] as const)[random.below(8)];
  return kind === undefined ? actions : [...actions, { kind, who: [random.below(nodes)] }];
}
