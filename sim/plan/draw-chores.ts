import { SeededRandom } from '../../src/core/random.ts';
import type { Plan, Step } from './plan.ts';

type Below = (bound: number) => number;

/** Adds the work of administrators to a drawn plan, each kind with a random stream of its own. */
export function drawChores(seed: number, plan: Plan): Plan {
  const steps = [drawBackup, drawJoins, drawErasure].flatMap((draw, at) => {
    const random = new SeededRandom(seed + (3300 + at) * 2 ** 32);
    return draw(plan, (bound) => random.below(bound));
  });
  return { ...plan, steps: [...plan.steps, ...steps].toSorted((a, b) => a.atMs - b.atMs) };
}

function drawBackup({ founders, faultyMs }: Plan, below: Below): readonly Step[] {
  if (below(12) > 0) return [];
  const who = [below(3) === 0 ? ('leader' as const) : below(founders)];
  return [{ atMs: below(Math.ceil(0.8 * faultyMs)), forMs: 0, action: { kind: 'recover', who } }];
}

/** The machines that are no founders share two tokens, and may be late. Deciders add these machines themselves. */
function drawJoins({ nodes, founders, faultyMs, clients }: Plan, below: Below): readonly Step[] {
  if (nodes === founders || clients.deciders > 0 || below(4) > 0) return [];
  const who = Array.from({ length: nodes - founders }, (_, at) => founders + at);
  return Array.from({ length: 2 }, () => ({
    atMs: below(Math.ceil(0.8 * faultyMs)),
    forMs: 1000 + below(4000),
    action: { kind: 'join', who, afterMs: below(2) * below(4000) },
  }));
}

function drawErasure({ founders, faultyMs, clients }: Plan, below: Below): readonly Step[] {
  if (clients.deciders === 0 || below(3) > 0) return [];
  return [{ atMs: below(Math.ceil(0.8 * faultyMs)), forMs: 0, action: { kind: 'erase', who: [below(founders)] } }];
}
