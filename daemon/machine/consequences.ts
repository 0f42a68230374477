import { byzantineQuorum } from '../../src/byzantine/quorum.ts';
import { majority } from '../../src/core/quorum.ts';
import { votersForVotes } from '../../src/placement/auto-roles.ts';
import { type MachineTolerance, toleranceOf } from '../../src/placement/machines.ts';
import { type ClusterSurvey, settled, type SurveyedMember } from './cluster-survey.ts';

// Every command that adds or removes a machine says beforehand what will stop working, and afterwards what the
// cluster tolerates (docs/decisions/0096-a-change-of-machines-says-its-consequences.md).

/** A machine goes `down` for a while, only its `node` is removed, or the whole `machine`. */
export interface Departure {
  readonly name: string;
  readonly goes: 'down' | 'node' | 'machine';
}

const isUp = ({ condition }: SurveyedMember): boolean => condition !== 'silent';
const votersOf = ({ members }: ClusterSurvey): readonly SurveyedMember[] => members.filter(({ isVoter }) => isVoter);
const namesOf = (all: readonly { readonly name: string }[]): string[] => all.map(({ name }) => name);

function canWrite(survey: ClusterSurvey): boolean {
  const voters = votersOf(survey);
  return voters.filter(isUp).length >= majority(voters.length);
}

function canVote(survey: ClusterSurvey): boolean {
  const voters = votersOf(survey);
  return voters.length >= votersForVotes && voters.filter(isUp).length >= byzantineQuorum(voters.length);
}

/** The cluster as it will be after the departure. */
export function after(survey: ClusterSurvey, { name, goes }: Departure): ClusterSurvey {
  if (goes === 'down')
    return { ...survey, members: survey.members.map((each) => (each.name === name ? { ...each, condition: 'silent' } : each)) };
  const others = survey.members.filter((each) => each.name !== name);
  const heir = others.some(({ isVoter }) => isVoter) ? undefined : others.find((each) => each.isAuto && isUp(each));
  return settled({ ...survey, members: others.map((each) => (each === heir ? { ...each, isVoter: true } : each)) });
}

/** Says why no secret could be read after the departure; undefined if it changes nothing for them. */
export function lostSecrets(survey: ClusterSurvey, departure: Departure): string | undefined {
  const next = after(survey, departure);
  const hasTooFew = votersOf(survey).length >= votersForVotes && votersOf(next).length < votersForVotes;
  if (survey.secrets.length === 0 || !(hasTooFew || (canVote(survey) && !canVote(next)))) return undefined;
  const needed = hasTooFew ? votersForVotes : byzantineQuorum(votersOf(next).length);
  const left = hasTooFew ? votersOf(next) : votersOf(next).filter(isUp);
  return `no secret can be read without ${departure.name} (${survey.secrets.join(', ')}): that takes ${needed} voters, and ${left.length} would be left`;
}

/** One sentence for each thing that stops working with the departure. */
export function warningsOf(survey: ClusterSurvey, departure: Departure): readonly string[] {
  const { name, goes } = departure;
  const next = after(survey, departure);
  const own = survey.machines.find((each) => each.name === name);
  const others = survey.machines.filter((each) => each !== own);
  const [heir] = votersOf(next).filter(isUp);
  const warnings: string[] = [];
  if (goes !== 'node' && own !== undefined && own.agents.length > 0) warnings.push(`The agents of ${name} stop: ${own.agents.join(', ')}.`);
  if (goes === 'down' && canWrite(survey) && !canWrite(next) && others.length > 0)
    warnings.push(`Without ${name} the cluster stops, also for ${namesOf(others).join(', ')}.`);
  const secrets = lostSecrets(survey, departure);
  if (secrets !== undefined) warnings.push(`Votes stop, and ${secrets}.`);
  else if (canVote(survey) && !canVote(next)) warnings.push(`Votes stop without ${name}.${votesAdvice(next)}`);
  if (goes === 'down' || heir === undefined) return warnings;
  if (goes === 'machine' && own?.scopes.includes('admin') === true && others.every(({ scopes }) => !scopes.includes('admin')))
    warnings.push(
      `${name} is the only machine of an administrator. To invite or revoke machines, run \`quorate up --admin\` on ${heir.name}.`,
    );
  // Only running clients learn of other nodes.
  const hasRunningNode = (machine: string): boolean => survey.members.some((member) => member.name === machine && isUp(member));
  const idle = others.filter((each) => each.agents.length === 0 && !hasRunningNode(each.name));
  if (own?.role === 'voter' && idle.length > 0)
    warnings.push(`If ${namesOf(idle).join(' or ')} knows no node but ${name}, run \`quorate up --endpoints ${heir.http}\` there.`);
  return warnings;
}

/** The command that gives the cluster its fourth voter; undefined unless one learner is all that it takes. */
export function promotionForVotes(survey: ClusterSurvey): string | undefined {
  const learner = survey.members.find((each) => !each.isVoter && isUp(each));
  return learner !== undefined && votersOf(survey).length === votersForVotes - 1 ? `quorate member promote ${learner.name}` : undefined;
}

function votesAdvice(next: ClusterSurvey): string {
  // The leader has yet to choose the voter that it demotes, so the advice names none.
  return promotionForVotes(next) === undefined ? '' : ' To have them again, make the learner a voter with `quorate member promote`.';
}

export interface Tolerance {
  readonly machineTolerance: MachineTolerance;
  readonly text: string;
}

/** The losses of machines that the cluster survives, with the voters that are up. */
export function toleranceIn(survey: ClusterSurvey): Tolerance {
  const voters = votersOf(survey);
  const working = voters.filter(isUp).map(({ machine }) => machine);
  const machineTolerance = toleranceOf(working, voters.length);
  const { losses, critical } = machineTolerance;
  const down = namesOf(voters.filter((voter) => !isUp(voter))).join(', ');
  if (!canWrite(survey)) {
    const missing = majority(voters.length) - working.length;
    return {
      machineTolerance,
      text: `The cluster is stopped until ${missing} of these voters ${missing === 1 ? 'is' : 'are'} up: ${down}.`,
    };
  }
  const verdict =
    losses === 0
      ? `no failure: it stops if machine ${critical.toSorted().join(' or ')} is lost`
      : `the loss of any ${losses === 1 ? 'one machine' : `${losses} machines`}`;
  return { machineTolerance, text: `The cluster now tolerates ${verdict}.${down === '' ? '' : ` Voters that are down: ${down}.`}` };
}
