import * as z from 'zod';
import { replicationAnswer } from '../../src/contract/answers/replication.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { regionOf, zoneOf } from '../../src/placement/layout.ts';
import type { layoutAnswerSchema } from '../cli/answers/layout.ts';
import { membersSchema } from '../cli/answers/status.ts';
import type { CliHttp } from '../cli/http.ts';

const replicationSchema = pickFields(replicationAnswer, 'leader').extend({
  members: z.array(pickFields(replicationAnswer.shape.members.element, 'nodeId', 'lagEntries', 'lagMs', 'lastContactMs')),
});

/** A member with its place, and how far it is behind. */
export interface Member {
  readonly name: string;
  readonly region: string;
  readonly zone: string;
  readonly role: 'voter' | 'spare' | 'learner';
  readonly isLeader: boolean;
  readonly lagEntries: number;
  readonly lagMs: number;
  readonly lastContactMs: number;
}

export async function membersOf(http: CliHttp): Promise<readonly Member[]> {
  const { leader, members } = replicationSchema.parse(await http.request('GET', '/v1/replication'));
  const { items } = membersSchema.parse(await http.request('GET', '/v1/members'));
  return members.flatMap(({ nodeId, ...lag }) => {
    const item = items.find((each) => each.nodeId === nodeId);
    if (item === undefined) return [];
    const role = item.voter ? 'voter' : item.spare === true ? 'spare' : 'learner';
    return { name: item.name, region: regionOf(item), zone: zoneOf(item), role, isLeader: nodeId === leader, ...lag };
  });
}

/** The reason why a member can't be relied on. */
export function weaknessOf({ name, lagMs, lastContactMs }: Member, limitMs: number): string | undefined {
  if (lastContactMs > limitMs) return `${name} was last heard ${Math.round(lastContactMs / 1000)} s ago`;
  return lagMs > limitMs ? `${name} is ${Math.round(lagMs / 1000)} s behind` : undefined;
}

export type Survey = z.infer<typeof layoutAnswerSchema>;
