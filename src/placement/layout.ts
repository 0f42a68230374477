import { byzantineQuorum } from '../byzantine/quorum.ts';
import { majority } from '../core/quorum.ts';

/** A number for each region, by its name. Read it with `countIn`. */
export type ByRegion = Readonly<Record<string, number>>;

/** Where the voters should be, and which of them should lead. */
export interface Layout {
  /** The largest loss after which the cluster goes on by itself. */
  readonly survive: 'zone' | 'region';
  readonly voters: ByRegion;
  /** Regions in the order in which they should lead. Those that it doesn't name come after them. */
  readonly leaders: readonly string[];
}

/** A member, as far as its place matters: the labels `region`, `zone` and `lead`. */
export interface Located {
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

// Limits of a layout. Every node reads it for each election.
export const maxRegions = 16;
export const maxVoters = 99;

/** A layout's names begin with a letter, so that an object keeps them in their order. */
export const regionPattern = /^[a-zA-Z][\w.-]{0,62}$/;

/** Empty for a member without a region. */
export const regionOf = ({ labels }: Located): string => labels?.['region'] ?? '';
export const zoneOf = ({ labels }: Located): string => labels?.['zone'] ?? '';
export const leadsLast = ({ labels }: Located): boolean => labels?.['lead'] === 'last';

/** Safe for any name: a label may say `constructor`. */
export const countIn = (counts: ByRegion, region: string): number => (Object.hasOwn(counts, region) ? (counts[region] ?? 0) : 0);

export const totalOf = (counts: ByRegion): number => Object.values(counts).reduce((sum, count) => sum + count, 0);

export function countByRegion(members: readonly Located[]): ByRegion {
  const counts = new Map<string, number>();
  for (const region of members.map(regionOf)) counts.set(region, (counts.get(region) ?? 0) + 1);
  return Object.fromEntries(counts);
}

/** The voters that are left without one region. */
export interface RegionLoss {
  readonly region: string;
  /** Voters in the other regions. */
  readonly left: number;
  /** They can elect a leader and write. */
  readonly hasMajority: boolean;
  /** They can certify a change of the voters. */
  readonly hasCertificateQuorum: boolean;
}

/** The loss of each region, one at a time. */
export function lossesOf(voters: ByRegion): readonly RegionLoss[] {
  const total = totalOf(voters);
  return Object.entries(voters).map(([region, count]) => {
    const left = total - count;
    return { region, left, hasMajority: left >= majority(total), hasCertificateQuorum: left >= byzantineQuorum(total) };
  });
}

/** The first region that these voters can't do without. `isGuarded`: changes of the voters need a certificate. */
export const fatalLoss = (voters: ByRegion, isGuarded: boolean): RegionLoss | undefined =>
  lossesOf(voters).find((loss) => !loss.hasMajority || (isGuarded && !loss.hasCertificateQuorum));

/** A fatal loss in words. */
export function textOfLoss({ region, left, hasMajority }: RegionLoss, total: number): string {
  const needed = hasMajority ? `a certificate needs ${byzantineQuorum(total)}` : `a majority is ${majority(total)}`;
  return `without ${region === '' ? 'those that have no region' : `region ${region}`}, ${left} of ${total} voters are left, and ${needed}`;
}

/** The reason why this is no layout, or why it can't keep its promise. */
export function flawOfLayout({ survive, voters, leaders }: Layout, isGuarded: boolean): string | undefined {
  const total = totalOf(voters);
  if (total < 1 || total > maxVoters) return `the layout has ${total} voters; it must have 1 to ${maxVoters}`;
  const unknown = leaders.find((region) => countIn(voters, region) === 0);
  if (unknown !== undefined) return `region ${unknown} should lead, but has no voters; give it some, or take it out of the leaders`;
  if (new Set(leaders).size < leaders.length) return 'the leaders name a region twice';
  const loss = survive === 'region' ? fatalLoss(voters, isGuarded) : undefined;
  return loss && `${textOfLoss(loss, total)}; spread the voters over three regions, such as 2+2+2, or survive only a zone`;
}

/** Three voters survive the loss of a zone. */
const zoneVoters = 3;
/** Six voters are the fewest that survive the loss of a region, and of two nodes anywhere. */
const regionVoters = 6;

/**
 * The layout for so many nodes in each region; the other nodes are spares. Regions lead in the order given. To survive
 * a region it takes the most voters that do, up to six: 2+2+2 for `a=3,b=3,c=2`. If none do, the result has a flaw.
 */
export function layoutFor(nodes: ByRegion, isGuarded: boolean, wanted?: Layout['survive']): Layout {
  const regions = Object.keys(nodes);
  const survive = wanted ?? (regions.length < 3 ? 'zone' : 'region');
  const [first = ''] = regions;
  if (survive === 'zone') return { survive, voters: { [first]: Math.min(zoneVoters, countIn(nodes, first)) }, leaders: [first] };
  // One voter for each region in turn.
  const seats = Array.from({ length: regionVoters }, (_, round) => regions.filter((region) => countIn(nodes, region) > round)).flat();
  const choices = [regionVoters, 5, 4, 3].map((size) => countByRegion(seats.slice(0, size).map((region) => ({ labels: { region } }))));
  const voters = choices.find((choice) => fatalLoss(choice, isGuarded) === undefined) ?? choices[0] ?? {};
  return { survive, voters, leaders: Object.keys(voters) };
}

/** A node of a new cluster. */
export interface NewNode {
  readonly region: string;
  /** From 1, within its region. */
  readonly number: number;
  readonly isVoter: boolean;
}

/** The nodes of a new cluster, region by region. The first ones of each vote. */
export const seatsOf = (nodes: ByRegion, { voters }: Layout): readonly NewNode[] =>
  Object.entries(nodes).flatMap(([region, count]) =>
    Array.from({ length: count }, (_, i) => ({ region, number: i + 1, isVoter: i < countIn(voters, region) })),
  );

/** A region with other voters than the layout asks for. */
export interface Deviation {
  readonly region: string;
  readonly has: number;
  readonly wanted: number;
}

/** Empty if the layout is whole: every region has its voters, and there are no others. */
export function deviationsOf(layout: Layout, voters: readonly Located[]): readonly Deviation[] {
  const counts = countByRegion(voters);
  return [...new Set([...Object.keys(layout.voters), ...Object.keys(counts)])]
    .map((region) => ({ region, has: countIn(counts, region), wanted: countIn(layout.voters, region) }))
    .filter(({ has, wanted }) => has !== wanted);
}

/** How much a member should lead: the lower, the more. Equal for the members of one region, unless they lead last. */
export function rankOf(layout: Layout | undefined, member: Located): number {
  if (leadsLast(member)) return maxRegions + 1;
  const place = layout?.leaders.indexOf(regionOf(member)) ?? -1;
  return place < 0 ? maxRegions : place;
}

/** Reads `a=3,b=3,c=2`. Undefined if it is malformed, or names a region twice. */
export function readByRegion(text: string): ByRegion | undefined {
  const parts = text.split(',').map((part) => /^([^=]+)=([1-9]\d?)$/.exec(part.trim()));
  const entries = parts.flatMap((part) =>
    part?.[1] !== undefined && regionPattern.test(part[1]) ? [[part[1], Number(part[2])] as const] : [],
  );
  const counts = Object.fromEntries(entries);
  return Object.keys(counts).length === parts.length && parts.length <= maxRegions ? counts : undefined;
}

export const textOfByRegion = (counts: ByRegion): string =>
  Object.entries(counts)
    .map(([region, count]) => `${region}=${count}`)
    .join(',');
