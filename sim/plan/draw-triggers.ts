import { SeededRandom } from '../../src/core/random.ts';
import { type Action, triggers, type Step } from './plan.ts';

/**
 * Draws faults that follow events, for every other plan. They have a random stream of their own, so the rest of a plan
 * is the same without them. Hand-overs and changes of the members are rare, so a step that waits for one also asks for
 * it.
 */
export function drawTriggeredSteps(seed: number, nodes: number, faultyMs: number): readonly Step[] {
  const random = new SeededRandom(seed + 2 ** 47);
  const below = (bound: number): number => random.below(bound);
  if (below(2) === 0) return [];
  const steps: Step[] = [];
  for (const trigger of triggers.filter(() => below(3) === 0)) {
    const everyMs = 500 * 2 ** below(4);
    for (let atMs = below(2 * everyMs); atMs < faultyMs; atMs += everyMs + below(2 * everyMs)) {
      // From within the event's own write up to a few round trips after it.
      const on = { trigger, afterUs: below(250 * 2 ** below(8)), repeats: false };
      steps.push({ atMs, forMs: 1 + below(50 * 2 ** below(7)), action: drawFault(random, nodes), on });
      const cause = causeOf(trigger, random, nodes);
      if (cause !== undefined) steps.push({ atMs, forMs: 0, action: cause });
    }
  }
  return steps;
}

function drawFault(random: SeededRandom, nodes: number): Action {
  const who = [random.below(4) === 0 ? 'leader' : 'it'] as const;
  const peers = [random.below(2) === 0 ? 'others' : random.below(nodes)] as const;
  const groups = random.below(2) === 0 ? [who, peers] : [peers, who];
  const faults: readonly Action[] = [
    { kind: 'kill', who },
    { kind: 'crash', who },
    { kind: 'pause', who },
    { kind: 'break', who },
    { kind: 'cut', groups },
    { kind: 'clog', groups },
    { kind: 'split', groups: [who, ['others']] },
  ];
  return faults[random.below(faults.length)] ?? { kind: 'crash', who };
}

function causeOf(trigger: (typeof triggers)[number], random: SeededRandom, nodes: number): Action | undefined {
  const first = random.below(nodes);
  const some = (count: number): number[] => Array.from({ length: Math.min(nodes, count) }, (_, i) => (first + i) % nodes);
  if (trigger === 'hand-over') return { kind: 'transfer', who: some(2) };
  return trigger === 'members' ? { kind: 'members', who: some(2 + random.below(4)) } : undefined;
}
