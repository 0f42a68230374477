import { targetsOf } from './plan/check-plan.ts';
import { formatPlan } from './plan/plan-text.ts';
import { calmDisk, calmNetwork, type Clients, type Plan } from './plan/plan.ts';
import type { RunResult } from './run.ts';

export interface Shrunk {
  readonly plan: Plan;
  readonly result: RunResult;
  /** Number of runs that it took. */
  readonly runs: number;
}

/**
 * Makes a failing plan smaller while the same invariant breaks: fewer faults (delta debugging, Zeller & Hildebrandt
 * 2002), a calm network and disk, fewer clients, fewer nodes, less time. It works on the plan's steps and not on the
 * seed, so that removing one step leaves the others as they are.
 *
 * @param execute runs a plan, always with the same seed.
 * @param mayGoOn returns false when the time for shrinking is over.
 */
export function shrink(plan: Plan, found: RunResult, execute: (plan: Plan) => RunResult, mayGoOn: () => boolean): Shrunk {
  // Steps will be dropped, which must not count as lines without an effect.
  const { lines: _lines, ...bare } = plan;
  let best: Plan = bare;
  let result = found;
  let runs = 0;
  const attempt = (smaller: Plan): boolean => {
    if (!mayGoOn()) return false;
    runs++;
    const again = execute(smaller);
    if (again.verdict !== found.verdict || brokenIn(again) !== brokenIn(found)) return false;
    best = smaller;
    result = again;
    return true;
  };
  // Events after the violation can't have caused it. Cutting them first makes every later run shorter.
  if (found.verdict !== 'stuck') attempt({ ...best, faultyMs: Math.min(best.faultyMs, result.simulatedMs + 1) });
  attempt({ ...best, steps: best.steps.filter(({ atMs }) => atMs <= best.faultyMs) });
  // Most kinds of faults don't matter for a violation.
  for (const kind of new Set(best.steps.map(({ action }) => action.kind)))
    attempt({ ...best, steps: best.steps.filter(({ action }) => action.kind !== kind) });
  dropSteps(() => best, attempt);
  // A fault that follows each event may be needed only after the first.
  for (const [at, { on, ...step }] of best.steps.entries())
    if (on?.repeats === true) attempt({ ...best, steps: best.steps.with(at, { ...step, on: { ...on, repeats: false } }) });
  attempt({ ...best, network: calmNetwork });
  attempt({ ...best, disk: calmDisk });
  for (const setting of ['drillSteps', 'judgedWorlds', 'work', 'limits', 'hasGates', 'calmMs', 'endsQuietly'] as const) {
    const { [setting]: dropped, ...without } = best;
    if (dropped !== undefined) attempt(without);
  }
  for (const kind of ['models', 'claimers', 'sessions', 'tenants', 'people', 'rivals', 'teams', 'agents', 'readers', 'writers'] as const) {
    while ((best.clients[kind] ?? 0) > 0 && attempt({ ...best, clients: oneFewer(best.clients, kind) }));
  }
  while (
    best.nodes > 3 &&
    (best.names ?? best.links ?? best.expectations) === undefined &&
    best.steps.every(({ action }) => !targetsOf(action).includes(best.nodes - 1)) &&
    attempt({ ...best, nodes: best.nodes - 1, founders: Math.min(best.founders, best.nodes - 1) })
  );
  if (found.verdict !== 'stuck') attempt({ ...best, faultyMs: Math.min(best.faultyMs, result.simulatedMs + 1) });
  for (let part = best.faultyMs / 2; part >= 100; part /= 2)
    while (best.faultyMs > part && attempt({ ...best, faultyMs: Math.ceil(best.faultyMs - part) }));
  dropSteps(() => best, attempt);
  return { plan: { ...best, title: `${found.invariant ?? found.verdict}, found with seed ${found.seed}` }, result, runs };
}

/** The last of the people or rivals takes their modifiers, such as `lagging`, with it. */
function oneFewer(
  clients: Clients,
  kind: Exclude<
    keyof Clients,
    | 'areLagging'
    | 'areSleepy'
    | 'arePatient'
    | 'areQuick'
    | 'areChatty'
    | 'areStepping'
    | 'areLocking'
    | 'areImpatient'
    | 'areWatching'
    | 'areJoined'
    | 'areAsking'
  >,
): Clients {
  const { areLagging, areSleepy, arePatient, areQuick, areChatty, areStepping, areLocking, areImpatient, areWatching, ...left } = {
    ...clients,
    [kind]: (clients[kind] ?? 0) - 1,
  };
  return {
    ...left,
    ...(areLagging && left.people > 0 && { areLagging }),
    ...(areSleepy && left.people > 0 && { areSleepy }),
    ...(arePatient && left.people > 0 && { arePatient }),
    ...(areQuick && left.people > 0 && { areQuick }),
    ...(areChatty && left.people > 0 && { areChatty }),
    ...(areStepping && left.people > 0 && { areStepping }),
    ...(areLocking && left.people > 0 && { areLocking }),
    ...(areImpatient && left.rivals !== 0 && { areImpatient }),
    ...(areWatching && left.rivals !== 0 && { areWatching }),
  };
}

/** The invariant that broke, or the line of the scenario that did not hold. */
const brokenIn = ({ verdict, invariant, violation }: RunResult): string | undefined =>
  verdict === 'unmet' ? violation?.split(': ')[0] : invariant;

function dropSteps(best: () => Plan, attempt: (plan: Plan) => boolean): void {
  for (let size = Math.ceil(best().steps.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = best().steps.length - size; from > -size; from -= size) {
      const at = Math.max(0, from);
      attempt({ ...best(), steps: best().steps.toSpliced(at, size) });
    }
  }
}

/** The text of a shrunk plan, as a scenario that fails until the bug is fixed. */
export const scenarioFile = ({ plan, result, runs }: Shrunk, flags = ''): string =>
  `# ${result.violation?.split('\n')[0] ?? result.verdict}\n# Shrunk in ${runs} runs; replay with: quorate sim replay ${result.seed} FILE${flags}\n${formatPlan(plan)}`;
