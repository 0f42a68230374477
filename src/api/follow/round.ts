import type { LogIndex } from '../../core/ids.ts';
import { stepLimits } from '../../core/steps.ts';
import { indexOfFence, isTerminal } from '../../tasks/task.ts';
import { isLoss } from '../../tasks/transitions.ts';
import type { Family } from './family.ts';
import type { FamilyMember, RankedChange, TaskRun } from './family-member.ts';
import { byOrder, type ChangeOrder, maxOpenRuns, type FollowPosition } from './position.ts';

interface MemberRun {
  readonly member: FamilyMember;
  readonly run: TaskRun;
}

/** `read` tells the new output and the progress of a run. `close` tells the rest of its output. */
export type RunStep = MemberRun & { readonly is: 'open' | 'read' | 'close' };

/** `unkept` stands for the output of a run of which the cluster has no record. `last` is the end of the first task. */
export interface ChangeStep {
  readonly is: 'change' | 'unkept' | 'last';
  readonly member: FamilyMember;
  readonly change: RankedChange;
  readonly order: ChangeOrder;
}

/**
 * Lists what a follower lacks, from its position up to an index. The changes come in the order of the log, and the
 * output of a run comes before the change that has ended the run. So a late follower reads causes before effects too.
 */
export function planRound({ root, members }: Family, position: FollowPosition, upTo: LogIndex): readonly (RunStep | ChangeStep)[] {
  const all = [...members];
  const runs = all
    .flatMap((member) => Array.from(member.runs, (run) => ({ member, run })))
    .filter(({ run }) => indexOfFence(run.fence) <= upTo)
    .toSorted((a, b) => a.run.fence - b.run.fence);
  const open = new Set(runs.filter(({ run }) => position.open.has(run.fence)));
  const waiting = runs.filter(({ run }) => run.fence > position.fence).toReversed();
  const steps: (RunStep | ChangeStep)[] = [];

  /** Opens the runs that have begun, and closes those that have ended up to the index. */
  const advanceTo = (index: LogIndex, begunBefore = index): void => {
    const closeIfEnded = (each: MemberRun): void => {
      if ((each.run.end?.index ?? Infinity) > index) return;
      open.delete(each);
      steps.push({ is: 'close', ...each });
    };
    for (const each of open) closeIfEnded(each);
    for (let next = waiting.at(-1); next !== undefined && open.size < maxOpenRuns; next = waiting.at(-1)) {
      if (indexOfFence(next.run.fence) >= begunBefore) return;
      waiting.pop();
      open.add(next);
      steps.push({ is: 'open', ...next });
      closeIfEnded(next);
    }
  };

  const rootChange = root.changes.at(-1);
  const end = rootChange !== undefined && isTerminal(rootChange.state) && rootChange.index <= upTo ? rootChange : undefined;
  const changes = all
    .flatMap((member) => changesOf(member, position.change[0] ?? 0, upTo))
    .filter(({ is, change, order }) => byOrder(order, position.change) > 0 && (change !== end || is === 'unkept'))
    .toSorted((a, b) => byOrder(a.order, b.order));
  for (const step of changes) {
    advanceTo(step.change.index);
    steps.push(step);
  }
  if (end !== undefined) {
    advanceTo(Infinity);
    return [...steps, { is: 'last', member: root, change: end, order: position.change }];
  }
  advanceTo(upTo, upTo + 1);
  return [...steps, ...Array.from(open, (each) => ({ is: 'read' as const, ...each }))];
}

/** A member's changes between two indices. Within one command, the end of a child comes before that of its parent. */
function changesOf(member: FamilyMember, from: LogIndex, upTo: LogIndex): readonly ChangeStep[] {
  const { changes, depth, firstIndex, place } = member;
  const steps: ChangeStep[] = [];
  for (const [at, change] of changes.entries()) {
    if (change.index < from || change.index > upTo) continue;
    const order = [change.index, Math.max(0, stepLimits.levels - depth), firstIndex, place, change.rank];
    const mayHaveWritten = changes[at - 1]?.state === 'running' || isLoss(change.reason);
    if (mayHaveWritten && member.runEndedBy(at) === 'unknown') steps.push({ is: 'unkept', member, change, order: [...order, 0] });
    steps.push({ is: 'change', member, change, order: [...order, 1] });
  }
  return steps;
}
