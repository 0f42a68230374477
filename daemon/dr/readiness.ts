import { type Member, type Survey, weaknessOf } from './members.ts';
import { fineSpanText, type Recovery } from './reports.ts';

export interface Limits {
  readonly maxLag: number;
  readonly maxCopyAge: number;
}

type RegionWithLag = Survey['regions'][number] & Pick<Member, 'lagMs' | 'lagEntries'>;

/** The reasons why the cluster is not ready for a disaster. */
export function missingOf(
  { copy, failure, ts }: Recovery,
  { layout, problems }: Survey,
  members: readonly Member[],
  limits: Limits,
): string[] {
  const missing = [...problems, ...members.flatMap((member) => weaknessOf(member, limits.maxLag) ?? [])];
  const sound = members.filter((member) => weaknessOf(member, limits.maxLag) === undefined);
  if (!sound.some(({ role }) => role === 'spare')) missing.push('no spare is ready; add one with `quorate start --join URL --spare`');
  if (layout !== null && new Set(sound.map(({ region }) => region)).size < 2)
    missing.push('no member in a second region has the log; add a learner there');
  if (copy === null) missing.push('no copy was saved; run `quorate snapshot save`');
  else if (ts - copy.ts > limits.maxCopyAge)
    missing.push(`the last copy is ${fineSpanText(ts - copy.ts)} old; the limit is ${fineSpanText(limits.maxCopyAge)}`);
  if (failure !== null) missing.push('the last drill failed; run `quorate dr drill`');
  return missing;
}

/** The regions of the layout, each with the largest lag of its members. */
export function regionsWithLag(survey: Survey, members: readonly Member[]): readonly RegionWithLag[] {
  return survey.regions.map((region) => {
    const own = members.filter((member) => member.region === region.name);
    const most = (field: 'lagMs' | 'lagEntries'): number => Math.max(0, ...own.map((member) => member[field]));
    return { ...region, lagMs: most('lagMs'), lagEntries: most('lagEntries') };
  });
}
