import type { NodeId } from '../../core/ids.ts';
import type { Policy } from '../../placement/policy.ts';
import type { Reason, stateOf } from '../../placement/finding.ts';

/** An exchange by the nodes' names. */
interface NamedExchange {
  readonly old: string;
  readonly new: string;
}

/** The exchange that autopilot makes or would make, and why. */
export interface AutopilotStatus extends Policy {
  readonly state: ReturnType<typeof stateOf>;
  readonly reason: Reason;
  readonly detail: string;
  readonly exchange: NamedExchange | null;
  /** The voters and spares. */
  readonly members: readonly {
    readonly nodeId: NodeId;
    readonly name: string;
    readonly role: 'voter' | 'spare';
    readonly region: string | null;
    readonly zone: string | null;
    readonly missedMs: number;
    readonly healthyMs: number;
  }[];
  /** The latest exchanges, oldest first. */
  readonly history: readonly (NamedExchange & { readonly ts: number })[];
}
