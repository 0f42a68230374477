import { isLoopback } from '../core/hosts.ts';
import { majority } from '../core/quorum.ts';
import type { Located } from './layout.ts';

/** A member with its peer address, `host:port`. */
export interface Hosted extends Located {
  readonly peer: string;
}

/** The machine of members that have a loopback address and no label. */
export const loopbackMachine = 'localhost';

function hostOfPeer({ peer }: Hosted): string {
  const host = peer.replace(/:\d+$/, '').toLowerCase();
  return isLoopback(host) ? loopbackMachine : host;
}

/**
 * The name of a member's machine: its label `machine`, else that label of another member at the same host, else the
 * host. The system's host name and machine id would be no proof, because containers and cloned disks share them.
 */
export function machineOf(member: Hosted, members: readonly Hosted[]): string {
  const labelOf = (one: Hosted | undefined): string | undefined => one?.labels?.['machine'];
  const host = hostOfPeer(member);
  return labelOf(member) ?? labelOf(members.find((other) => labelOf(other) !== undefined && hostOfPeer(other) === host)) ?? host;
}

/** The losses of machines that a cluster survives. */
export interface MachineTolerance {
  /** The number of machines that may be lost, whichever they are. */
  readonly losses: number;
  /** The machines of which each one's loss leaves no majority. Empty if `losses > 0`. */
  readonly critical: readonly string[];
}

/** @param machines has the machine of each working voter. @param voters counts the failed voters too. */
export function toleranceOf(machines: readonly string[], voters = machines.length): MachineTolerance {
  const votes = new Map<string, number>();
  for (const machine of machines) votes.set(machine, (votes.get(machine) ?? 0) + 1);
  const surplus = machines.length - majority(voters);
  let lost = 0;
  const losses = [...votes.values()].toSorted((a, b) => b - a).filter((count) => (lost += count) <= surplus).length;
  return { losses, critical: [...votes].flatMap(([machine, count]) => (count > surplus ? machine : [])) };
}
