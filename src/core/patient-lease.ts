/** The lease of a task for which none was chosen. */
export const defaultLeaseMs = 10_000;

interface Holder {
  readonly holdMs?: number | undefined;
}

/**
 * The soft lease that a task has once this agent has begun it. Undefined if the agent is not patient, or if a shorter
 * lease was chosen for the task.
 */
export function patientLeaseMs(agent: Holder | undefined, leaseMs: number): number | undefined {
  const holdMs = agent?.holdMs;
  return holdMs !== undefined && (leaseMs === defaultLeaseMs || leaseMs >= holdMs) ? holdMs : undefined;
}

/** True for a patient agent that is not marked down while it holds a task. */
export const outlastsTtl = ({ holdMs = 0, ttlMs }: Holder & { readonly ttlMs: number }): boolean => holdMs > ttlMs;
