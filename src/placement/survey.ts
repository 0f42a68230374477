import { majority } from '../core/quorum.ts';
import { countByRegion, countIn, deviationsOf, fatalLoss, type Layout, type Located, regionOf, textOfLoss, zoneOf } from './layout.ts';
import { byzantineQuorum } from '../byzantine/quorum.ts';

/** A member with its role. */
export interface Surveyed extends Located {
  readonly voter: boolean;
  readonly spare?: boolean | undefined;
}

/** A region as it is now. The name is empty for the members without one. */
export interface RegionSurvey {
  readonly name: string;
  readonly voters: number;
  /** Voters by the layout. */
  readonly wanted: number;
  readonly spares: number;
  readonly learners: number;
  /** The voters that are left if this region is lost. */
  readonly without: { readonly voters: number; readonly majority: boolean; readonly certificateQuorum: boolean };
}

export interface Survey {
  readonly regions: readonly RegionSurvey[];
  /** How the members break the layout, in words; empty if it is whole, or if there is none. */
  readonly problems: readonly string[];
}

/** Compares the members with the layout. It counts roles, and doesn't ask who is up. */
export function surveyOf(layout: Layout | undefined, members: readonly Surveyed[], isGuarded: boolean): Survey {
  const voters = members.filter(({ voter }) => voter);
  const names = new Set([...(layout?.leaders ?? []), ...Object.keys(layout?.voters ?? {}), ...members.map(regionOf)]);
  const regions = [...names].map((name): RegionSurvey => {
    const others = members.filter((member) => !member.voter && regionOf(member) === name);
    const left = voters.filter((member) => regionOf(member) !== name).length;
    const spares = others.filter(({ spare }) => spare === true).length;
    return {
      name,
      voters: voters.length - left,
      wanted: countIn(layout?.voters ?? {}, name),
      spares,
      learners: others.length - spares,
      without: { voters: left, majority: left >= majority(voters.length), certificateQuorum: left >= byzantineQuorum(voters.length) },
    };
  });
  return { regions, problems: layout === undefined ? [] : problemsOf(layout, voters, isGuarded) };
}

function problemsOf(layout: Layout, voters: readonly Located[], isGuarded: boolean): readonly string[] {
  const problems = deviationsOf(layout, voters).map(({ region, has, wanted }) =>
    region === '' ? `${has} of the voters have no region` : `region ${region} has ${has} of the voters; the layout asks for ${wanted}`,
  );
  if (layout.survive === 'region') {
    const loss = fatalLoss(countByRegion(voters), isGuarded);
    return loss === undefined ? problems : [...problems, textOfLoss(loss, voters.length)];
  }
  // A voter that names no zone may be anywhere.
  const zones = voters.filter((voter) => zoneOf(voter) !== '').map((voter) => `${zoneOf(voter)} of region ${regionOf(voter)}`);
  const leftWithout = (zone: string): number => voters.length - zones.filter((other) => other === zone).length;
  const fatal = zones.find((zone) => leftWithout(zone) < majority(voters.length));
  if (fatal === undefined) return problems;
  return [
    ...problems,
    `without zone ${fatal}, ${leftWithout(fatal)} of ${voters.length} voters are left, and a majority is ${majority(voters.length)}`,
  ];
}

/** The number of these voters that a certificate takes. */
export const certificateQuorum = (voters: number): number => byzantineQuorum(voters);
