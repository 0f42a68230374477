import { flawOfLayout, totalOf } from '../../src/placement/layout.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { ScenarioError } from './line-reader.ts';
import { type Action, isAdminAction, limitsOfPeople, mayHaveGates, type Plan, type Target } from './plan.ts';

export const targetsOf = (action: Action): readonly Target[] => {
  if ('who' in action) return action.who;
  return 'groups' in action ? action.groups.flat() : [];
};

/** @throws ScenarioError if the lines of a scenario don't fit together. */
export function checkPlan(plan: Plan): void {
  const { steps, links = [], expectations = [], names = [] } = plan;
  if (plan.regions !== undefined && (plan.nodes !== totalOf(plan.regions.nodes) || plan.founders !== totalOf(plan.regions.layout.voters)))
    throw new ScenarioError('the regions say how many nodes there are; leave out nodes and names');
  const flaw = plan.regions && flawOfLayout(plan.regions.layout, plan.clients.deciders > 0);
  if (flaw !== undefined) throw new ScenarioError(flaw);
  if (names.length > plan.nodes) throw new ScenarioError(`there are ${names.length} names for ${plan.nodes} nodes`);
  for (const targets of [
    ...steps.map(({ action }) => targetsOf(action)),
    ...links.map((l) => l.between),
    ...expectations.map((e) => e.who),
  ]) {
    const unknown = targets.find((named) => typeof named === 'number' && named >= plan.nodes);
    if (typeof unknown === 'number') throw new ScenarioError(`there is no n${unknown + 1} among ${plan.nodes} nodes`);
  }
  // The store in memory has no data at rest, and reads nothing.
  const ofDisk = steps.find(({ action }) => action.kind === 'rot' || action.kind === 'unreadable');
  if (ofDisk !== undefined && plan.storage !== 'level') throw new ScenarioError(`${ofDisk.action.kind} needs the line: storage level`);
  if (plan.cells !== undefined && plan.clients.people + plan.clients.deciders > 0)
    throw new ScenarioError('cells have users of their own: leave out people and deciders');
  const adminAction = steps.find(({ action }) => isAdminAction(action));
  if (adminAction !== undefined && (plan.cells !== undefined || steps.some(({ action }) => action.kind === 'betray')))
    throw new ScenarioError(`${adminAction.action.kind} needs one agreed log: leave out cells and betray`);
  if (plan.hasGates === true && !mayHaveGates(plan))
    throw new ScenarioError('with own connections only join adds nodes: leave out members, deciders, regions and cells');
  if (plan.machines !== undefined && (plan.machines.length < plan.nodes || !mayHaveGates(plan)))
    throw new ScenarioError('machines needs a name for each node, and a world without members, deciders, regions and cells');
  checkPeople(plan);
  checkRivals(plan);
  checkTeams(plan);
  if ((plan.stateVersion ?? 0) > (plan.release ?? newestVersion))
    throw new ScenarioError(`release ${plan.release} doesn't know state version ${plan.stateVersion}`);
}

function checkPeople({
  clients: { people, areLagging, areSleepy, arePatient, areQuick, areChatty, areStepping, areLocking },
  limits = {},
}: Plan): void {
  if (areLagging && people === 0) throw new ScenarioError('lagging needs people, as in: clients people 2 lagging');
  if (arePatient && people === 0) throw new ScenarioError('patient needs people, as in: clients people 1 patient');
  if (areSleepy && people === 0) throw new ScenarioError('sleepy needs people, as in: clients people 2 sleepy');
  if (areChatty && people === 0) throw new ScenarioError('chatty needs people, as in: clients people 2 chatty');
  if (areStepping && people === 0) throw new ScenarioError('stepping needs people, as in: clients people 2 stepping');
  if (areLocking && people === 0) throw new ScenarioError('locking needs people, as in: clients people 1 locking');
  if (areQuick && people === 0) throw new ScenarioError('quick needs people, as in: clients people 2 quick');
  const tight = Object.keys(limits).find((name) => !limitsOfPeople.includes(name));
  if (people > 0 && tight !== undefined)
    throw new ScenarioError(`people count on room for their tasks and keys: leave out people or ${tight}`);
}

function checkTeams({ clients: { teams = 0, people, rivals = 0, tenants = 0 }, cells = 0, limits, endsQuietly, release }: Plan): void {
  if (teams > 0 && (people + rivals + tenants + cells > 0 || (limits ?? endsQuietly ?? release) !== undefined))
    throw new ScenarioError('teams need a plain cluster: leave out people, rivals, tenants, cells, limits, release and quiet end');
}

function checkRivals({
  clients: { rivals = 0, areImpatient, areWatching, people, tenants = 0 },
  cells = 0,
  limits,
  endsQuietly,
}: Plan): void {
  if (areWatching && rivals === 0) throw new ScenarioError('watching needs rivals, as in: clients rivals 1 watching');
  if (areImpatient && rivals === 0) throw new ScenarioError('impatient needs rivals, as in: clients rivals 2 impatient');
  if (rivals === 0) return;
  if (endsQuietly === true) throw new ScenarioError('rivals never stop: leave out quiet end');
  if (people + tenants + cells > 0) throw new ScenarioError('rivals need the cluster for themselves: leave out people, tenants and cells');
  if ((limits?.maxSessions ?? limits?.maxClaims) !== undefined)
    throw new ScenarioError('rivals keep sessions and claims open: leave out maxSessions and maxClaims');
}
