import { majority } from '../../src/core/quorum.ts';
import { hasAutoRole } from '../../src/placement/auto-roles.ts';
import { machineOf, type MachineTolerance, toleranceOf } from '../../src/placement/machines.ts';
import { isUnchecked, type MemberView } from './member-view.ts';

const isWorking = (view: MemberView): boolean => isUnchecked(view) || view.status?.lost === null;

/** The losses of machines that the cluster survives now, with the voters that work. */
export interface MachineSurvey extends MachineTolerance {
  /** The number of machines with voters. */
  readonly machines: number;
  /** The tolerance in words; undefined if the working voters are no majority. */
  readonly verdict: string | undefined;
}

export function surveyMachines(views: readonly MemberView[]): MachineSurvey {
  const voters = views.filter(({ voter }) => voter);
  const working = voters.filter(isWorking).map((view) => machineOf(view, views));
  const { losses, critical } = toleranceOf(working, voters.length);
  const machines = new Set(voters.map((view) => machineOf(view, views))).size;
  const verdict =
    losses === 0
      ? `the loss of machine ${critical.toSorted().join(' or ')} stops the cluster`
      : `the cluster survives the loss of any ${losses === 1 ? 'one machine' : `${losses} machines`}`;
  return { losses, critical, machines, verdict: working.length < majority(voters.length) ? undefined : verdict };
}

/** Says why the second machine has no vote; undefined if no learner waits for a third machine. */
export function awaitingThird(views: readonly MemberView[]): string | undefined {
  const names = views.filter((view) => !view.voter && hasAutoRole(view)).map(({ name }) => name);
  if (names.length === 0 || views.filter(({ voter }) => voter).length > 1) return undefined;
  return `${names.join(' and ')} will vote once three machines are up`;
}
