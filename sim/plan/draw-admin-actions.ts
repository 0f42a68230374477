import type { Below } from './draw-machines.ts';
import { mayHaveGates, type Plan, type Step } from './plan.ts';

/** Adds the work of administrators to a drawn plan. */
export const withAdminActions = (plan: Plan, below: Below): Plan => ({
  ...plan,
  steps: [...plan.steps, ...drawBackup(plan, below), ...drawJoins(plan, below), ...drawErasure(plan, below), ...drawArchive(plan, below)],
});

/** Nodes that join have to find the others, unless an operator adds nodes besides. */
export const withGates = (plan: Plan): Plan =>
  mayHaveGates(plan) && plan.steps.some(({ action }) => action.kind === 'join') ? { ...plan, hasGates: true } : plan;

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

/** The `QueueModel` of a world with tenants knows no erasure. */
function drawArchive({ founders, faultyMs, clients, cells }: Plan, below: Below): readonly Step[] {
  if ((clients.tenants ?? 0) > 0 || cells !== undefined || below(3) > 0) return [];
  return [
    {
      atMs: below(Math.ceil(faultyMs / 2)),
      forMs: Math.min(10_000, Math.ceil(faultyMs / 2)),
      action: { kind: 'archive', who: [below(founders)] },
    },
  ];
}
