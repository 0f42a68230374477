import type { Below } from './draw-machines.ts';
import type { Plan } from './plan.ts';

const modifiers = [{ areLagging: true }, { areQuick: true }, {}] as const;

/** People lag in one plan of three, and are quick in another. One of 16 without people and tenants has rivals. */
export function withUsers(plan: Plan, below: Below): Plan {
  const { clients } = plan;
  if (clients.people > 0) return { ...plan, clients: { ...clients, ...modifiers[below(modifiers.length)] } };
  if (clients.tenants !== undefined || below(16) > 0) return plan;
  const { maxSessions: _sessions, maxClaims: _claims, ...kept } = plan.limits ?? {};
  const limits = { ...kept, maxTasks: 3 + below(8), ...(below(2) === 0 ? { idempotencyMs: 500 + below(8000) } : {}) };
  return { ...plan, clients: { ...clients, rivals: 1 + below(2) }, limits };
}

/** One of 32 plans without people, tenants and limits has claimers, and its nodes keep few events. */
export function withClaimers(plan: Plan, below: Below): Plan {
  const { clients, limits } = plan;
  if (clients.people > 0 || clients.tenants !== undefined || limits !== undefined || below(32) > 0) return plan;
  return { ...plan, clients: { ...clients, claimers: 2 }, limits: { maxEvents: 1 + below(20) } };
}

/** One of 16 plans without people, tenants, limits and a quiet end has impatient rivals, and keeps few events. */
export function withImpatience(plan: Plan, below: Below): Plan {
  const { clients, limits, endsQuietly } = plan;
  if (clients.people > 0 || clients.tenants !== undefined || limits !== undefined || endsQuietly === true || below(16) > 0) return plan;
  return { ...plan, clients: { ...clients, rivals: 1 + below(3), areImpatient: true }, limits: { maxEvents: 1 + below(50) } };
}

/** One plan of four has from 1 to 10,000 keys, on a logarithmic scale. */
export const withKeys = (plan: Plan, below: Below): Plan =>
  below(4) > 0 ? plan : { ...plan, clients: { ...plan.clients, keys: Math.round(10 ** (below(17) / 4)) } };

/** In one plan of six, writers and agents send batches. */
export const withBatches = (plan: Plan, below: Below): Plan =>
  below(6) > 0 ? plan : { ...plan, clients: { ...plan.clients, areJoined: true } };

/** One of three plans with people also has handlers with steps. */
export const withSteps = (plan: Plan, below: Below): Plan =>
  plan.clients.people === 0 || below(3) > 0 ? plan : { ...plan, clients: { ...plan.clients, areStepping: true } };

/** One of three plans with people also has programs that take locks, unless a node may lie about a grant. */
export const withLocks = (plan: Plan, below: Below): Plan =>
  plan.clients.people === 0 || plan.steps.some(({ action }) => action.kind === 'twist') || below(3) > 0
    ? plan
    : { ...plan, clients: { ...plan.clients, areLocking: true } };

/** Two of three plans with rivals also have watchers of a prefix, unless a node may have other keys than the log. */
export const withWatchers = (plan: Plan, below: Below): Plan =>
  plan.clients.rivals === undefined ||
  plan.steps.some(({ action }) => ['twist', 'rewrite', 'corrupt'].includes(action.kind)) ||
  below(3) === 0
    ? plan
    : { ...plan, clients: { ...plan.clients, areWatching: true } };
