import { useMemo } from 'preact/hooks';
import type { OpenChange } from '../../src/contract/coding/reviews.ts';
import { conflictingPaths, type Footprint, footprintOf } from './conflicts.ts';
import { useRead } from './reading.ts';
import { getFile, unlessMissing } from './request.ts';

/** Another change that conflicts with a change. */
interface Rival {
  readonly id: string;
  readonly paths: readonly string[];
}

/** The rivals of each change that was compared, by its id. */
export type Rivals = ReadonlyMap<string, readonly Rival[]>;

/** Limit of the patches that a page downloads. */
const maxCompared = 200;

const keyOf = ({ task, fence }: OpenChange): string => `${task} ${fence}`;

/** Undefined until the patches are read. */
export function useRivals(changes: readonly OpenChange[]): Rivals | undefined {
  const known = useMemo(() => new Map<string, Footprint | undefined>(), []);
  const compared = changes.slice(0, maxCompared);
  const load = async (): Promise<Rivals> => {
    for (const change of compared) if (!known.has(keyOf(change))) known.set(keyOf(change), await readFootprint(change));
    const all = compared.flatMap((change) => {
      const footprint = known.get(keyOf(change));
      return footprint === undefined ? [] : { id: change.id, repository: change.repository, footprint };
    });
    const rivalsOf = (one: (typeof all)[number]): Rival[] =>
      all
        .filter((other) => other !== one && other.repository === one.repository)
        .map(({ id, footprint }) => ({ id, paths: conflictingPaths(one.footprint, footprint) }))
        .filter(({ paths }) => paths.length > 0);
    return new Map(all.map((one) => [one.id, rivalsOf(one)]));
  };
  return useRead(compared.map(keyOf).join(), load, { on: [] }).data;
}

/** Undefined if the patch is missing or malformed. */
async function readFootprint({ task, fence }: OpenChange): Promise<Footprint | undefined> {
  const file = await getFile(task, 'change.patch', fence).catch(unlessMissing);
  return await file
    ?.text()
    .then(footprintOf)
    .catch(() => undefined);
}
