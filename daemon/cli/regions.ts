import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  type ByRegion,
  flawOfLayout,
  type Layout,
  layoutFor,
  maxRegions,
  maxVoters,
  readByRegion,
  textOfByRegion,
  totalOf,
} from '../../src/placement/layout.ts';
import { usageError } from './errors.ts';

/** For commander: regions with a number each. */
export function byRegion(text: string): ByRegion {
  const counts = readByRegion(text);
  if (counts !== undefined && totalOf(counts) <= maxVoters) return counts;
  throw new InvalidArgumentError(
    `Expected up to ${maxRegions} different regions with up to ${maxVoters} nodes in all, such as a=3,b=3,c=2. A name begins with a letter.`,
  );
}

export const surviveOption = (help: string): Option => new Option('--survive <loss>', help).choices(['zone', 'region']);

export interface RegionFlags {
  readonly nodes?: number | undefined;
  readonly regions?: ByRegion | undefined;
  readonly survive?: Layout['survive'] | undefined;
  readonly guardMembership?: boolean | undefined;
}

/** The nodes of a new cluster by region, and which of them vote. */
export interface RegionPlan {
  readonly nodes: ByRegion;
  readonly layout: Layout;
}

export const withRegionOptions = (command: Command): Command =>
  command
    .option('--regions <counts>', 'nodes in each region, the preferred leader first, such as a=3,b=3,c=2; some become spares', byRegion)
    .addOption(surviveOption('with --regions: the loss to survive (default: region with three regions, else zone)'));

/** Undefined without `--regions`. @throws CliError if the flags contradict each other, or no layout survives. */
export function regionPlanOf({ nodes, regions, survive, guardMembership = true }: RegionFlags): RegionPlan | undefined {
  if (regions === undefined) {
    if (survive !== undefined) throw usageError('--survive needs --regions', 'add that, or leave it out');
    return undefined;
  }
  if (nodes !== undefined && nodes !== totalOf(regions))
    throw usageError(`--regions has ${totalOf(regions)} nodes, and --nodes says ${nodes}`, 'leave out --nodes');
  const layout = layoutFor(regions, guardMembership, survive);
  if (flawOfLayout(layout, guardMembership) !== undefined)
    throw usageError('surviving the loss of a region takes three regions', 'add one, where a small node is enough; or use --survive zone');
  return { nodes: regions, layout };
}

export const textOfLayout = ({ survive, voters, leaders }: Layout): string =>
  `survive ${survive}, voters ${textOfByRegion(voters)}, leaders ${leaders.join(',') || 'any'}`;
