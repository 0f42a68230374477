import type { LogIndex } from '../core/ids.ts';
import { type Layout, maxRegions, maxVoters, regionPattern } from '../placement/layout.ts';
import type { Policy } from '../placement/policy.ts';
import type { Exchange } from '../placement/finding.ts';
import { type Field, oneOf, plain, whole } from './field.ts';
import { arrayOf, json, mapOf, shape } from './json-field.ts';

/** The places of the voters, as the log has them. */
export interface Placement {
  /** Undefined until the log has one. Until then that of the genesis holds, if any. */
  layout: { readonly value: Layout; readonly version: LogIndex } | undefined;
  /** Undefined until it is set. */
  autopilot: Policy | undefined;
  /** The latest exchanges by autopilot, oldest first. */
  exchanges: readonly (Exchange & { readonly ts: number })[];
}

const region = plain((value): value is string => typeof value === 'string' && regionPattern.test(value), 'the name of a region');

export const layoutField: Field<Layout> = json(
  4096,
  shape({
    survive: oneOf(['zone', 'region']),
    voters: mapOf(maxRegions, region, whole(1, maxVoters)),
    leaders: arrayOf(0, maxRegions, region),
  }),
);
