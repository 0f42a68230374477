import * as z from 'zod';
import type { ClientTls } from '../../src/client/types.ts';
import { machinesAnswer } from '../../src/contract/answers/machines.ts';
import { secretsAnswer } from '../../src/contract/answers/secrets.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { codeOf } from '../../src/core/errors.ts';
import { nodeId } from '../../src/core/ids.ts';
import { hasAutoRole, nextRoleChange, type RoleChange, type RoleHolder, votersForVotes } from '../../src/placement/auto-roles.ts';
import { machineOf } from '../../src/placement/machines.ts';
import { type Status, statusSchema } from '../cli/answers/status.ts';
import { ApiError, CliHttp, pause } from '../cli/http.ts';

export interface SurveyedMember extends RoleHolder {
  readonly name: string;
  readonly http: string;
}

/** The facts from which the consequences of a change of the machines follow. */
export interface ClusterSurvey {
  /** The name of the node that was asked. */
  readonly answeredBy: string;
  readonly members: readonly SurveyedMember[];
  readonly machines: z.infer<typeof machinesAnswer>['items'];
  /** The names of the sealed secrets. */
  readonly secrets: readonly string[];
  /** Whether a change of four or more voters needs a certificate. */
  readonly isGuarded: boolean;
  /** False while no leader is known, or a node runs that has not found its place yet. */
  readonly isSteady: boolean;
}

/** A way to a cluster. The members' own ports are asked without a token. */
export interface Vantage {
  readonly http: CliHttp;
  readonly tls: ClientTls | undefined;
  readonly signal: AbortSignal;
}

const probeMs = 1000;
const answerMs = 3000;
const settleMs = 8000;
const lookMs = 200;

/** Undefined if the cluster doesn't tell: a survey serves messages, and must keep no command from its work. */
export async function surveyCluster(vantage: Vantage): Promise<ClusterSurvey | undefined> {
  const read = async <T>(path: string, schema: z.ZodType<T>, query = {}): Promise<T | undefined> => {
    const answer = await vantage.http.request('GET', path, { query, timeoutMs: answerMs }).catch((error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
    });
    return schema.safeParse(answer).data;
  };
  const status = await read('/v1/status', statusSchema);
  if (status === undefined || status.removed) return undefined;
  const local = { consistency: 'local' };
  const [machines, secrets, epoch, states] = await Promise.all([
    read('/v1/machines', machinesAnswer, local),
    read('/v1/secrets', pickFields(secretsAnswer, 'items'), local),
    read('/v1/epoch', z.object({ guarded: z.boolean() })),
    Promise.all(status.members.map((member) => stateOf(member, status, vantage))),
  ]);
  const members = status.members.map((member, at): SurveyedMember => {
    const working = member.nodeId === status.leader?.nodeId ? 'leading' : 'current';
    return {
      nodeId: nodeId(member.nodeId),
      name: member.name,
      http: member.http,
      machine: machineOf(member, status.members),
      isVoter: member.voter,
      isAuto: hasAutoRole(member),
      condition: states[at] === 'up' ? working : 'silent',
    };
  });
  return {
    answeredBy: status.name,
    members,
    machines: machines?.items ?? [],
    secrets: secrets?.items.flatMap(({ name, sealed }) => (sealed ? name : [])) ?? [],
    isGuarded: epoch?.guarded === true,
    isSteady: status.leader !== null && !states.includes('arriving'),
  };
}

/** A node learns of another's start or stop only after a moment, so the member is asked too. */
async function stateOf(member: Status['members'][number], status: Status, { tls, signal }: Vantage): Promise<'up' | 'arriving' | 'down'> {
  if (member.nodeId === status.nodeId) return 'up';
  const heard = status.partition.reachable.includes(member.name);
  // The addresses of other nodes may be valid only within their network.
  if (!hasAutoRole(member)) return heard ? 'up' : 'down';
  try {
    await new CliHttp({ endpoints: [member.http], tls, timeoutMs: probeMs, signal }).request('GET', '/readyz');
    return 'up';
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.status !== 0) return heard ? 'up' : 'arriving';
    return heard && !isRefused(error) ? 'up' : 'down';
  }
}

const isRefused = (error: unknown): boolean => error instanceof Error && (codeOf(error) === 'ECONNREFUSED' || isRefused(error.cause));

/** The change of roles that the leader makes next by itself. */
function dueChange({ members, secrets, isGuarded }: ClusterSurvey): RoleChange | undefined {
  const needsCertificate = isGuarded && members.filter(({ isVoter }) => isVoter).length >= votersForVotes;
  return needsCertificate ? undefined : nextRoleChange(members, secrets.length > 0);
}

/** The cluster as it will be once the leader has chosen its voters. */
export function settled(survey: ClusterSurvey): ClusterSurvey {
  const change = dueChange(survey);
  if (change === undefined) return survey;
  const isVoter = change.type === 'add-voter';
  return settled({ ...survey, members: survey.members.map((each) => (change.nodes.includes(each.nodeId) ? { ...each, isVoter } : each)) });
}

/** Waits a few seconds for the leader to choose its voters, and for the asked node to learn that `gone` has left. */
export async function surveyWhenSettled(vantage: Vantage, gone?: string): Promise<ClusterSurvey | undefined> {
  for (const endMs = performance.now() + settleMs; ; await pause(lookMs, vantage.signal)) {
    const survey = await surveyCluster(vantage);
    if (survey === undefined || performance.now() > endMs) return survey;
    if (survey.isSteady && dueChange(survey) === undefined && survey.members.every(({ name }) => name !== gone)) return survey;
  }
}
