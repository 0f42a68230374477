import * as z from 'zod';
import { indexAnswer } from '../../src/contract/answers/general.ts';
import { partitionAnswer } from '../../src/contract/answers/partition.ts';
import { replicationAnswer } from '../../src/contract/answers/replication.ts';
import { statusAnswer } from '../../src/contract/answers/status.ts';
import { upgradeAnswer } from '../../src/contract/answers/upgrade.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { fieldsIn, type Permit, permitIn, permitKey, roundKey, upgradedIn } from '../../src/core/permit.ts';
import { counted } from '../../src/core/text.ts';
import { keySchema } from '../cli/answers/keys.ts';
import { statusSchema } from '../cli/answers/status.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { ApiError, type CliHttp, pause } from '../cli/http.ts';
import { checkInside } from '../cli/member-names.ts';
import { type Session, wayTo } from '../cli/session.ts';
import { type Finding, trafficSchema, type Vitals, vitalsSchema } from './judge.ts';
import type { Member, Picture } from './order.ts';

export const upgradeSchema = pickFields(upgradeAnswer, 'version').extend({
  members: z.array(pickFields(upgradeAnswer.shape.members.element, 'nodeId', 'name', 'knows', 'holds', 'hasVoted')),
});

const roundSchema = z.object({
  version: z.number(),
  /** The node of the last step, and its time. */
  node: z.string(),
  atMs: z.number(),
  isBack: z.boolean(),
  /** The node is taking another state, and has not been named yet. */
  isTaking: z.boolean().optional(),
  upgraded: z.array(z.string()),
  before: trafficSchema,
});
export type Round = z.infer<typeof roundSchema>;

const lagSchema = z.object({ members: z.array(pickFields(replicationAnswer.shape.members.element, 'nodeId', 'lagMs')) });
const linksSchema = z.object({ rows: z.array(pickFields(partitionAnswer.shape.rows.element, 'node', 'fresh', 'hears')) });
const auditSchema = z.object({ audit: pickFields(statusAnswer.shape.audit.unwrap(), 'index', 'differing', 'silent').nullable() });

export interface Seen extends Member {
  readonly url: string;
  /** For questions that it answers at once. */
  readonly http: CliHttp;
  readonly holds: boolean;
}

/** The cluster at one moment. */
export interface Survey extends Picture<Seen> {
  /** Undefined if none is out, or if its node is back. */
  readonly permit: Permit | undefined;
  /** The version of the permit's key; 0 if there is none. */
  readonly permitVersion: number;
  /** The last step. */
  readonly round: Round | undefined;
}

/** A member whose disk is further behind the log has not caught up. */
const maxLagMs = 5000;
const askMs = 3000;
export const lookMs = 200;

/** For `catch`: undefined instead of an answer that failed. An interruption is passed on. */
export function unanswered(error: unknown): undefined {
  if (!(error instanceof ApiError)) throw error;
}

export const isMissing = (error: unknown): boolean => error instanceof ApiError && error.status === 404;

async function keyOf({ http }: Session, key: string): Promise<z.infer<typeof keySchema> | undefined> {
  try {
    return keySchema.parse(await http.request('GET', `/v1/kv/${key}`));
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

export const givenPermit = async (session: Session): Promise<Permit | undefined> =>
  permitIn((await keyOf(session, permitKey))?.value, Date.now());

export async function survey(session: Session): Promise<Survey> {
  const { http } = session;
  // The permit comes first: its version then shows whether another node was restarted while the members were asked.
  const permitted = await keyOf(session, permitKey);
  const [noted, status, upgrade, replication, links] = await Promise.all([
    keyOf(session, roundKey),
    http.request('GET', '/v1/status').then((answer) => statusSchema.parse(answer)),
    http.request('GET', '/v1/upgrade').then((answer) => upgradeSchema.parse(answer)),
    http.request('GET', '/v1/replication', { timeoutMs: askMs }).then((answer) => lagSchema.parse(answer), unanswered),
    http.request('GET', '/v1/partition').then((answer) => linksSchema.parse(answer), unanswered),
  ]);
  const members = await Promise.all(
    status.members.map(async (member): Promise<Seen> => {
      const { knows = 0, holds = false } = upgrade.members.find(({ nodeId }) => nodeId === member.nodeId) ?? {};
      const lagMs = replication?.members.find(({ nodeId }) => nodeId === member.nodeId)?.lagMs ?? 0;
      const own = wayTo(member, session).at(member.http, askMs);
      const flaw = (await unreadiness(own)) ?? (lagMs > maxLagMs ? `it is ${lagMs} ms behind the log` : undefined);
      return { ...member, url: member.http, http: own, knows, holds, flaw };
    }),
  );
  if (members.every(({ flaw }) => flaw !== undefined)) await checkInside(status.members);
  const round = roundSchema.safeParse(fieldsIn(noted?.value)).data;
  const given = permitIn(permitted?.value, Date.now());
  // A release that doesn't end its permit is known by its other state version.
  const named = permitIn(permitted?.value, Number(fieldsIn(permitted?.value)['untilMs']) - 1);
  const holder = members.find(({ name }) => name === named?.node);
  const isBack = holder === undefined || (holder.flaw === undefined && holder.knows > 0 && holder.knows !== (named?.knows ?? holder.knows));
  let upgraded = upgradedIn(noted?.value, upgrade.version, Date.now());
  // The node of the last step has let its permit expire, and still has its release. One that isn't ready may be a
  // canary that never came back.
  if (given === undefined && !isBack && holder.name === round?.node && upgraded !== undefined) {
    if (round.isBack) upgraded = [...upgraded, holder.nodeId];
    else if (holder.flaw === undefined) upgraded = upgraded.filter((nodeId) => nodeId !== holder.nodeId);
  }
  const permit = isBack ? undefined : given;
  return {
    members,
    leader: status.leader?.nodeId,
    stateVersion: upgrade.version,
    upgraded,
    rows: links?.rows ?? [],
    permit,
    permitVersion: permitted?.version ?? 0,
    round,
  };
}

async function unreadiness(node: CliHttp): Promise<string | undefined> {
  try {
    await node.request('GET', '/readyz');
    return undefined;
  } catch (error) {
    if (error instanceof ApiError) return error.message;
    throw error;
  }
}

/** @throws CliError if one of the names is no member's. */
export function checkNames({ members }: Picture, names: readonly string[]): void {
  const unknown = names.find((name) => !members.some((member) => member.name === name));
  if (unknown !== undefined)
    throw new CliError(exitCodes.notFound, `there is no member ${unknown}`, '`quorate member list` shows the members');
}

/** The members' figures. A learner that gets no token tells none. */
export async function vitalsOf({ members }: Survey): Promise<readonly Vitals[]> {
  const told = await Promise.all(
    members.map(async ({ name, http }) => {
      const { data } = vitalsSchema.safeParse(await http.request('GET', '/v1/upgrade/vitals').catch(unanswered));
      return data === undefined ? [] : [{ name, ...data }];
    }),
  );
  return told.flat();
}

/**
 * Has the members that are ready compare their states now, and those in `also`.
 *
 * @throws CliError if they don't finish in time.
 */
export async function audit(session: Session, found: Survey, also: readonly Seen[] = []): Promise<Finding> {
  const finding = (verdict: Finding['verdict'], detail: string): Finding => ({ check: 'state audit', verdict, detail });
  const leader = found.members.find(({ nodeId }) => nodeId === found.leader);
  if (leader === undefined) throw new ApiError('no_leader', 'there is no leader', 503);
  const asked = await leader.http.request('POST', '/v1/upgrade/audit', { isRepeatable: true });
  const { index } = pickFields(indexAnswer, 'index').parse(asked);
  const endMs = performance.now() + session.settings.timeoutMs;
  const namesOf = (ids: readonly string[], members = found.members): string =>
    members.flatMap(({ nodeId, name }) => (ids.includes(nodeId) ? name : [])).join(', ');
  const ready = found.members.filter((one) => one.flaw === undefined || also.includes(one));
  for (;;) {
    const told = auditSchema.safeParse(await leader.http.request('GET', '/v1/status').catch(unanswered)).data?.audit;
    const result = told !== undefined && told !== null && told.index >= index ? told : undefined;
    if (result !== undefined && result.differing.length > 0)
      return finding('go back', `the state of ${namesOf(result.differing)} differs from that of ${leader.name} at index ${result.index}`);
    // A node that differs from all others may repair itself before they have heard of it.
    const repaired = (await vitalsOf(found)).find(({ repairedIndex }) => repairedIndex >= index);
    if (repaired !== undefined) return finding('go back', `the state of ${repaired.name} differed from all others at index ${index}`);
    const silent = result === undefined ? leader.name : namesOf(result.silent, ready);
    if (silent === '')
      return finding('ok', `${counted(ready.length, 'node has its state', 'nodes have equal states')} at index ${result?.index}`);
    if (performance.now() >= endMs)
      throw new CliError(exitCodes.timeout, `${silent} has not hashed its state yet`, 'a large state takes longer: raise --timeout');
    await pause(lookMs, session.context.interrupt);
  }
}
