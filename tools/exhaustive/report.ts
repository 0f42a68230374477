import { type Bounds, type Event, events } from './budget.ts';
import type { Failure, Outcome } from './search.ts';
import type { Situation } from './situations.ts';

export const sayNumber = (number: number): string => number.toLocaleString('en-US');

/** The situation, and all that limits its search. */
export function sayBounds({ name, losses = ['lost-disk'], changes = [] }: Situation, bounds: Bounds): string {
  const words: Record<Event, string> = {
    timeouts: 'election timeouts',
    heartbeats: 'ticks of a leader',
    proposals: 'proposals',
    crashes: 'crashes',
    losses: `losses (${losses.join(', ')})`,
    changes: `changes of members (${changes.join(', ')})`,
    snapshots: 'snapshots',
    sharedTurns: 'shared turns',
  };
  const limits = events.flatMap((event) => (bounds[event] === undefined ? [] : [`${words[event]} ${bounds[event]}`]));
  return `${name}\n  at most: ${[`steps ${bounds.steps}`, ...limits].join(', ')}`;
}

export function sayCounts({ states, nodeStates, reached }: Outcome): string {
  const goals = [...reached].map(([goal, count]) => `\n  ${sayNumber(count)} in which ${goal}`);
  return `  ${sayNumber(states)} states of the cluster, from ${sayNumber(nodeStates)} states of nodes${goals.join('')}`;
}

/** The trace, and then the violation. The whole text is a transcript. */
const sayFailure = ({ violation, steps, transcript }: Failure): string =>
  `${transcript}\n# VIOLATED: ${violation}\n# This is a shortest trace from the situation. Steps that change a node: ${steps}.`;

/** Says why the search has failed; undefined if it has passed. */
export function faultOf({ failure, reached }: Outcome): string | undefined {
  if (failure !== undefined) return sayFailure(failure);
  const [missed] = [...reached].find(([, count]) => count === 0) ?? [];
  return missed === undefined ? undefined : `NOT REACHED: there is no state in which ${missed}. Raft is stuck, or needs more steps.`;
}
