import { type ByRegion, type Layout, seatsOf, type NewNode } from '../../src/placement/layout.ts';
import type { LinkDelay, Plan, Regions } from './plan.ts';

/** The nodes of a world with regions, by their numbers: the voters region by region, then the spares. */
export const seatsIn = ({ nodes, layout }: Pick<Regions, 'nodes' | 'layout'>): readonly NewNode[] =>
  seatsOf(nodes, layout).toSorted((a, b) => Number(b.isVoter) - Number(a.isVoter));

/** The numbers of a region's nodes; none if there is no such region. */
export const nodesIn = (regions: Regions | undefined, region: string): number[] =>
  regions === undefined ? [] : seatsIn(regions).flatMap((seat, node) => (seat.region === region ? node : []));

/** The part of a plan that follows from its regions. The nodes of region `a` are named `a1`, `a2` and so on. */
export function inRegions(
  nodes: ByRegion,
  layout: Layout,
  rttMs: number,
): Required<Pick<Plan, 'regions' | 'nodes' | 'founders' | 'names'>> {
  const seats = seatsIn({ nodes, layout });
  return {
    regions: { nodes, layout, rttMs, last: [] },
    nodes: seats.length,
    founders: seats.filter(({ isVoter }) => isVoter).length,
    names: seats.map(({ region, number }) => `${region}${number}`),
  };
}

/** The delays between the regions. Within one, frames take the network's delay. */
export function linksBetween(regions: Regions | undefined): readonly LinkDelay[] {
  if (regions === undefined) return [];
  const seats = seatsIn(regions);
  const delayUs = regions.rttMs * 500;
  return seats.flatMap((one, a) =>
    seats.flatMap((other, b): LinkDelay[] => (a < b && one.region !== other.region ? [{ between: [a, b], delayUs }] : [])),
  );
}

/** The labels and the role of a node in the genesis. */
export function placeOf(
  regions: Regions | undefined,
  node: number,
): { readonly labels?: Record<string, string>; readonly voter?: boolean } {
  const seat = regions && seatsIn(regions)[node];
  if (seat === undefined) return {};
  const lead = regions?.last.includes(node) === true ? { lead: 'last' } : {};
  return { labels: { region: seat.region, zone: `${seat.region}-${seat.number}`, ...lead }, voter: seat.isVoter };
}
