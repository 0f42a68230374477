import { defined } from '../../src/core/assert.ts';
import type { Random } from '../../src/core/random.ts';
import { targetsOf } from '../plan/check-plan.ts';
import { suitsVotes } from '../plan/draw-machines.ts';
import { type Action, hasDeadline, type Plan, type Step } from '../plan/plan.ts';

/**
 * Faults that a cluster must survive at any time and in any number. Lies are not among them, because a plan may have
 * only so many liars.
 */
const free: ReadonlySet<string> = new Set<Action['kind']>([
  'split',
  'cut',
  'bridge',
  'clog',
  'shatter',
  'ambush',
  'transfer',
  'crash',
  'kill',
  'pause',
  'fail',
  'break',
  'lose',
  'flip',
  'skew',
  'slow',
  'clock',
  'drift',
  'members',
]);

/** Keeps a plan from growing with each generation. */
const maxSteps = 400;

/** Says why a changed copy of this plan could fail without a bug. */
export function whyUnchangeable({ steps }: Plan): string | undefined {
  const kind = steps.find(hasDeadline)?.action.kind;
  return kind === undefined ? undefined : `its step "${kind}" has a deadline that other faults would break`;
}

export const withoutDeadlines = (plan: Plan): Plan => ({ ...plan, steps: plan.steps.filter((step) => !hasDeadline(step)) });

export const anyOf = <T>(random: Random, items: readonly T[]): T => defined(items[random.below(items.length)], 'there is a choice');

/**
 * Changes one thing in a plan: a step, a kind of fault, or a setting. New steps and settings come from `donor`, a drawn
 * plan. So a changed plan has only what drawn plans have, in other mixtures.
 */
export function changePlan(plan: Plan, donor: Plan, random: Random): Plan {
  const own = plan.steps.filter(({ action }) => free.has(action.kind));
  const offered = donor.steps.filter((step) => fits(step, plan));
  const withSteps = (steps: readonly Step[]): Plan => ({ ...plan, steps: steps.toSorted((a, b) => a.atMs - b.atMs) });
  const ofKind = ({ action: { kind } }: Step, steps: readonly Step[]): readonly Step[] =>
    steps.filter(({ action }) => action.kind === kind);
  const without = (gone: readonly Step[]): readonly Step[] => plan.steps.filter((step) => !gone.includes(step));
  /** Between 1 ms and 2 s after a step begins or ends, while the cluster still reacts to it. */
  const soonAfter = ({ atMs, forMs }: Step): number =>
    Math.min(plan.faultyMs - 1, atMs + random.below(2) * forMs + random.below(2 ** (1 + random.below(11))));
  const changes: (() => Plan)[] = [
    () => ({ ...plan, network: donor.network, disk: donor.disk }),
    () => ({ ...plan, snapshotBytes: donor.snapshotBytes, appendBytes: donor.appendBytes, mixed: donor.mixed, reads: donor.reads }),
  ];
  if (own.length > 0) {
    const step = anyOf(random, own);
    const forMs = Math.min(10_000, Math.round(step.forMs * anyOf(random, [0.25, 2, 4])));
    changes.push(
      () => withSteps(without(ofKind(step, own))),
      () => withSteps([...without([step]), { ...step, forMs }]),
      () => withSteps([...without([step]), { ...step, atMs: soonAfter(anyOf(random, own)) }]),
    );
  }
  if (offered.length > 0 && plan.steps.length < maxSteps) {
    const step = anyOf(random, offered);
    const mixed = (): Plan => withSteps([...plan.steps, ...ofKind(step, offered)]);
    changes.push(mixed, mixed, () => withSteps([...plan.steps, own.length > 0 ? { ...step, atMs: soonAfter(anyOf(random, own)) } : step]));
  }
  // A scenario's `expect` lines hold for its own faults only.
  return { ...anyOf(random, changes)(), expectations: [] };
}

function fits({ atMs, action }: Step, plan: Plan): boolean {
  const { nodes, faultyMs, steps, clients, hasGates } = plan;
  const targets = targetsOf(action);
  if (!free.has(action.kind) || atMs >= faultyMs || targets.some((target) => typeof target === 'number' && target >= nodes)) return false;
  if (clients.deciders > 0) return suitsVotes(action, plan);
  // With fewer voters, a plan's liars could be too many.
  return action.kind !== 'members' || (hasGates !== true && steps.every((step) => free.has(step.action.kind)));
}
