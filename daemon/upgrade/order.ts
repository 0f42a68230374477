import { type HeardNames, objectionToRestart } from '../../src/placement/restart.ts';

/** A member, as far as it matters for the order of an upgrade. */
export interface Member {
  readonly nodeId: string;
  readonly name: string;
  readonly voter: boolean;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The newest state version that its release knows; 0 if the leader has no word from it. */
  readonly knows: number;
  /** Why it is not ready and caught up; undefined if it is. */
  readonly flaw: string | undefined;
}

export interface Picture<M extends Member = Member> {
  readonly members: readonly M[];
  readonly leader: string | undefined;
  readonly stateVersion: number;
  /** The ids of the nodes that were restarted in this round; undefined if none is under way. */
  readonly upgraded: readonly string[] | undefined;
  /** Which members hear each other. */
  readonly rows: readonly HeardNames[];
}

export interface Wish {
  readonly isBack: boolean;
  /** Names of dead members that hold nothing up. */
  readonly without: readonly string[];
  /** The newest state version of the release that is rolled out. */
  readonly release: number;
}

/**
 * The members that run the new release. While members know different state versions, that tells them apart. Otherwise
 * only the round does, because a release need not have a new one.
 */
export function upgradedOf<M extends Member>({ members, stateVersion, upgraded }: Picture<M>): readonly M[] {
  const known = members.map(({ knows }) => knows).filter((knows) => knows > 0);
  const oldest = Math.min(...known);
  const newest = Math.max(...known);
  return members.filter(({ nodeId, knows }) => {
    if (knows > 0 && oldest < newest) return knows === newest;
    return upgraded?.includes(nodeId) ?? knows > stateVersion;
  });
}

const placeOf = ({ labels = {}, name }: Member): string => `${labels['region'] ?? ''} ${labels['zone'] ?? ''} ${name}`;
const byPlace = new Intl.Collator('en', { numeric: true });

/**
 * The members that are still to be restarted, in order: learners, then followers zone by zone, then the leader. The way
 * back has the opposite order but for the leader, and begins with those that aren't ready.
 */
export function dueOf<M extends Member>(picture: Picture<M>, { isBack, without }: Wish): readonly M[] {
  const upgraded = upgradedOf(picture);
  const sorted = picture.members
    .filter((member) => upgraded.includes(member) === isBack && !without.includes(member.name))
    // A learner that is away holds nothing up. It stops on its return if the state version has risen.
    .filter(({ voter, flaw, knows }) => isBack || voter || flaw === undefined || knows > 0)
    .toSorted((a, b) => Number(a.voter) - Number(b.voter) || byPlace.compare(placeOf(a), placeOf(b)));
  const rank = ({ nodeId, flaw }: Member): number => (nodeId === picture.leader ? 1 : isBack && flaw !== undefined ? -1 : 0);
  return (isBack ? sorted.toReversed() : sorted).toSorted((a, b) => rank(a) - rank(b));
}

/** The voters and upgraded learners that aren't ready. */
export function unreadyOf<M extends Member>(picture: Picture<M>, without: readonly string[]): readonly M[] {
  const upgraded = upgradedOf(picture);
  return picture.members.filter((one) => one.flaw !== undefined && !without.includes(one.name) && (one.voter || upgraded.includes(one)));
}

export const flawsOf = (members: readonly Member[]): string => members.map(({ name, flaw }) => `${name} is not ready: ${flaw}`).join('; ');

/** Why it is not safe to restart the node now, if it isn't. Without a node: why the round isn't complete. */
export function objectionTo(node: Member | undefined, picture: Picture, { isBack, without, release }: Wish): string | undefined {
  const { members, stateVersion, rows } = picture;
  const counted = members.filter(({ name }) => !without.includes(name));
  const newest = Math.max(release, ...counted.map(({ knows }) => knows));
  if (!isBack && newest > stateVersion + 1)
    return `the release knows state version ${newest} and the cluster is at ${stateVersion}: finish the upgrade to ${stateVersion + 1} first`;
  const unready = unreadyOf(picture, without);
  if (!isBack && unready.length > 0) return flawsOf(unready);
  const silent = counted.find(({ flaw, knows }) => flaw === undefined && knows === 0);
  if (silent !== undefined) return `${silent.name} has not told the leader its release yet`;
  // The restart of a node that is down takes nothing away.
  if (node?.voter !== true || node.knows === 0) return undefined;
  const voters = members.filter(({ voter }) => voter);
  const remaining = voters.filter((voter) => voter !== node && voter.flaw === undefined).map(({ name }) => name);
  return objectionToRestart({ leaving: node.name, voters: voters.length, remaining, rows });
}
