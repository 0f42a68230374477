import type { NodeId } from '../core/ids.ts';
import type { Located } from './layout.ts';
import { toleranceOf } from './machines.ts';

/** True if the leader chooses whether this member votes. A person's choice changes the label to `manual`. */
export const hasAutoRole = ({ labels }: Located): boolean => labels?.['voting'] === 'auto';

/** Five machines survive two losses. Further voters would only slow each write. */
const enoughLosses = 2;

/** A secret is read after a vote, and a vote needs this many voters. */
export const votersForVotes = 4;

/** In the order in which voters keep their votes. */
const conditions = ['leading', 'current', 'behind', 'silent'] as const;

/** A member as the leader sees it. */
export interface RoleHolder {
  readonly nodeId: NodeId;
  readonly machine: string;
  readonly isVoter: boolean;
  readonly isAuto: boolean;
  readonly condition: (typeof conditions)[number];
}

export interface RoleChange {
  readonly type: 'add-voter' | 'add-learner';
  readonly nodes: readonly NodeId[];
}

const toleranceWith = (voters: readonly RoleHolder[]) => toleranceOf(voters.map(({ machine }) => machine));

/** The next change of the members with the role `auto` (docs/decisions/0078-count-machines.md), if one is due. */
export function nextRoleChange(members: readonly RoleHolder[], hasSecrets = false): RoleChange | undefined {
  const voters = members.filter(({ isVoter }) => isVoter);
  const ready = members.filter(({ isVoter, isAuto, condition }) => !isVoter && isAuto && condition === 'current');
  const change = promotion(voters, ready) ?? demotion(voters);
  if (!hasSecrets || change?.type === 'add-voter') return change;
  if (voters.length >= votersForVotes) return voters.length - (change?.nodes.length ?? 0) < votersForVotes ? undefined : change;
  const fourth = ready.find((learner) => voters.every(({ machine }) => machine !== learner.machine));
  return fourth !== undefined && voters.length === votersForVotes - 1 ? { type: 'add-voter', nodes: [fourth.nodeId] } : change;
}

/** The fewest learners, each on a further machine, with which the cluster survives the loss of one more machine. */
function promotion(voters: readonly RoleHolder[], learners: readonly RoleHolder[]): RoleChange | undefined {
  const { losses } = toleranceWith(voters);
  if (losses >= enoughLosses) return undefined;
  const next = [...voters];
  for (const learner of learners) {
    if (next.some(({ machine }) => machine === learner.machine)) continue;
    next.push(learner);
    if (toleranceWith(next).losses > losses) return { type: 'add-voter', nodes: next.slice(voters.length).map(({ nodeId }) => nodeId) };
  }
  return undefined;
}

/** The voters that only raise the majority: all but one on each machine, and one of an even number. */
function demotion(voters: readonly RoleHolder[]): RoleChange | undefined {
  // A person who has chosen one of the voters has also chosen their number.
  if (!voters.every(({ isAuto }) => isAuto)) return undefined;
  const ranked = voters.toSorted((a, b) => conditions.indexOf(a.condition) - conditions.indexOf(b.condition));
  const kept = ranked.filter((voter) => ranked.find(({ machine }) => machine === voter.machine) === voter);
  if (kept.length % 2 === 0) kept.pop();
  const nodes = voters.filter((voter) => !kept.includes(voter)).map(({ nodeId }) => nodeId);
  return nodes.length === 0 ? undefined : { type: 'add-learner', nodes };
}
