import { ScenarioError } from '../plan/line-reader.ts';
import { formatPlan, isOwnName, nameOf } from '../plan/plan-text.ts';
import { type Action, maxNodes, type Step, type Timeouts } from '../plan/plan.ts';
import { changed, usualPlan } from './cluster.ts';
import { type Fault, faultsIn, type Witness } from './losses.ts';

/** The record of a live cluster. */
export interface Incident {
  readonly title: string;
  /** The voters. */
  readonly nodes: readonly Witness[];
  readonly timeouts: Timeouts;
  readonly fsyncMs: number | undefined;
  /** Faults that ended before `fromMs` are left out. */
  readonly fromMs: number;
  readonly endMs: number;
}

interface Leadership {
  readonly atMs: number;
  readonly leader: string;
  readonly term: number;
}

// Times in election timeouts. Stretches in which nothing changes are shortened: calm ones to a little more than a link
// remembers its losses, faulty ones to a minute by default.
const leadIn = 6;
const transferLead = 2;
const longestCalm = 15;
const longestFault = 60;

const maxListed = 50;

/**
 * Writes a scenario with the faults of an incident. Before a fault that follows a calm time, leadership is transferred
 * to the node that really led then.
 *
 * @throws ScenarioError if the record has no fault, or too many nodes.
 */
export function scenarioFrom({ title, nodes, timeouts, fsyncMs, fromMs, endMs }: Incident): string {
  if (nodes.length > maxNodes) throw new ScenarioError(`the cluster has ${nodes.length} voters; the limit is ${maxNodes}`);
  const unitMs = Math.max(1000, timeouts.electionTimeoutMs);
  const faults = faultsIn(nodes, endMs, 2 * unitMs).filter(({ toMs }) => toMs > fromMs);
  if (faults.length === 0) throw new ScenarioError('no node remembers a lost link; a node forgets its record when it restarts');
  const timeOf = clockOf(faults, unitMs);
  const placeOf = (name: string): number => nodes.findIndex((node) => node.name === name);
  const leaderships = leadershipsIn(nodes).filter(({ leader }) => placeOf(leader) >= 0);
  const steps = faults.flatMap((fault, i): Step[] => {
    const groups = fault.groups.map((group) => group.map(placeOf));
    const action: Action =
      fault.kind === 'split' || fault.kind === 'cut' ? { kind: fault.kind, groups } : { kind: fault.kind, who: groups.flat() };
    const step = { atMs: timeOf(fault.fromMs), forMs: timeOf(fault.toMs) - timeOf(fault.fromMs), action };
    const isAfterCalm = faults.slice(0, i).every(({ toMs }) => toMs < fault.fromMs - (transferLead + 1) * unitMs);
    const leader = isAfterCalm ? leaderships.findLast(({ atMs }) => atMs <= fault.fromMs)?.leader : undefined;
    if (leader === undefined) return [step];
    return [{ atMs: step.atMs - transferLead * unitMs, forMs: 0, action: { kind: 'transfer', who: [placeOf(leader)] } }, step];
  });
  const lastMs = faults.reduce((last, { toMs }) => Math.max(last, timeOf(toMs)), 0);
  const names = nodes.map(({ name }, node) => (isOwnName(name, node) ? name : nameOf(node)));
  const plan = changed({ ...usualPlan(nodes.length), title, names, timeouts, steps, faultyMs: lastMs + 5 * unitMs }, { fsync: fsyncMs });
  const notes = [
    ...nodes.flatMap(({ name }, node) => (name === names[node] ? [] : `${nameOf(node)} is ${JSON.stringify(name)}.`)),
    ...nodes.flatMap(({ sinceMs }, node) =>
      sinceMs > (faults[0]?.fromMs ?? 0)
        ? `The record of ${names[node]} ${sinceMs === Infinity ? 'is missing' : 'begins with its last start'}.`
        : [],
    ),
    'The record has no round trips, losses or clients. Set `network` or `link` to those of your cluster.',
    ...leaderships
      .filter(({ atMs }) => atMs > (faults[0]?.fromMs ?? 0))
      .slice(0, maxListed)
      .map(({ atMs, leader, term }) => `Recorded: ${names[placeOf(leader)]} leads term ${term} from ${timeOf(atMs) / 1000}s.`),
  ];
  return `${notes.map((note) => `# ${note}\n`).join('')}${formatPlan(plan)}`;
}

/** Returns the function from real times to those of the scenario, for times from the first fault on. */
function clockOf(faults: readonly Fault[], unitMs: number): (realMs: number) => number {
  const points = [...new Set(faults.flatMap(({ fromMs, toMs }) => [fromMs, toMs]))].toSorted((a, b) => a - b);
  const stretches = points.map((startMs, i) => {
    const isFaulty = faults.some(({ fromMs, toMs }) => fromMs <= startMs && startMs < toMs);
    return { startMs, ms: Math.min((points[i + 1] ?? Infinity) - startMs, (isFaulty ? longestFault : longestCalm) * unitMs) };
  });
  return (realMs) =>
    Math.round(stretches.reduce((sum, { startMs, ms }) => sum + Math.max(0, Math.min(ms, realMs - startMs)), leadIn * unitMs));
}

/** The leader of each term, and since when it was known. A split's first leader is from before the split. */
function leadershipsIn(nodes: readonly Witness[]): readonly Leadership[] {
  const leaderships = new Map<number, Leadership>();
  for (const { happenings, startMs } of nodes.flatMap(({ splits }) => splits)) {
    const beganMs = happenings.reduce((ms, { atMs, silenceMs = 0 }) => Math.min(ms, atMs - silenceMs), startMs);
    for (const [i, { leader, term = 0, atMs }] of happenings.filter(({ kind }) => kind === 'leader').entries()) {
      const sinceMs = i === 0 ? beganMs : atMs;
      if (typeof leader === 'string' && sinceMs < (leaderships.get(term)?.atMs ?? Infinity))
        leaderships.set(term, { atMs: sinceMs, leader, term });
    }
  }
  return [...leaderships.values()].toSorted((a, b) => a.term - b.term);
}
