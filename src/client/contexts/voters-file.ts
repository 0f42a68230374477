import { randomUUID } from 'node:crypto';
import { mkdirSync, renameSync, rm, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { isObject } from '../../core/object-of.ts';
import { isKnownVoter, type KnownVoter, type VoterMemory } from '../link/voter-list.ts';
import type { ClusterInUse } from './cluster-choice.ts';
import { contextsPath } from './contexts-file.ts';
import { settingsText } from './settings-file.ts';

/** Each context has its own file, so that no running client overwrites a user's change of the contexts. */
export function votersPath(context: string, env: Environment): string | undefined {
  const contexts = contextsPath(env);
  return contexts && join(dirname(contexts), 'voters', `${encodeURIComponent(context)}.json`);
}

/** Empty if the file can't be read as an object. */
function fieldsInFile(path: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(settingsText(path));
    return isObject(value) ? value : {};
  } catch {
    return {};
  }
}

const areKnown = (value: unknown): value is readonly KnownVoter[] => Array.isArray(value) && value.every(isKnownVoter);

/** The file with the voters that were learned for a context; undefined for another cluster. Python shares the file. */
export function voterMemoryOf({ context, endpoints, genesis }: ClusterInUse, env: Environment): VoterMemory | undefined {
  const path = context === undefined ? undefined : votersPath(context, env);
  if (path === undefined) return undefined;
  return {
    read() {
      const { given, clusterId, index, voters, heirs = [], members = [], answered, nodeAt = {} } = fieldsInFile(path);
      if (typeof clusterId !== 'string' || typeof index !== 'number' || typeof answered !== 'string') return undefined;
      // The context may name another cluster by now, whose token these voters must not get.
      if (given !== endpoints.join() || (genesis !== undefined && fieldsInFile(genesis)['clusterId'] !== clusterId)) return undefined;
      if (!areKnown(voters) || !areKnown(heirs) || !Array.isArray(members) || !isObject(nodeAt)) return undefined;
      const nodes = Object.entries(nodeAt).map(([endpoint, node]) => [endpoint, String(node)] as const);
      return { clusterId, index, voters, heirs, members: members.map(String), answered, nodeAt: Object.fromEntries(nodes) };
    },
    write(learned) {
      const draft = `${path}.${randomUUID()}`;
      try {
        mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
        writeFileSync(draft, `${JSON.stringify({ given: endpoints.join(), ...learned })}\n`, { mode: 0o600, flush: true });
        renameSync(draft, path);
      } catch {
        // The home folder may be read-only or full.
        rm(draft, () => {});
      }
    },
  };
}
