import { roundKey } from '../../src/core/permit.ts';
import { floorVersion } from '../../src/state/versions.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import type { Session } from '../cli/session.ts';
import { audit, checkNames, isMissing, type Seen, type Survey, survey, upgradeSchema } from './survey.ts';

/** `upgrade finish`. Returns the cluster's answer. */
export async function finish(session: Session, without: readonly string[] | undefined, force = false): Promise<unknown> {
  const leader = await removeOld(session, without ?? [], force);
  // The endpoint may be one of those that were removed.
  const { http } = leader ?? session;
  const answer = await http.request('POST', '/v1/upgrade', {
    body: without === undefined ? {} : { without },
    timeoutMs: session.settings.timeoutMs,
  });
  await http.request('DELETE', `/v1/kv/${roundKey}`, { isRepeatable: true }).catch((error: unknown) => {
    if (!isMissing(error)) throw error;
  });
  return answer;
}

/**
 * Ends a blue-green upgrade: removes the former voters that run the previous release, if nothing else is in the way.
 * Returns the leader if it has removed one.
 */
async function removeOld(session: Session, without: readonly string[], force: boolean): Promise<Seen | undefined> {
  const { version, members } = upgradeSchema.parse(await session.http.request('GET', '/v1/upgrade'));
  if (version < floorVersion) return undefined;
  if (!members.some(({ knows }) => knows === version) || !members.some(({ knows }) => knows > version)) return undefined;
  const found = await survey(session);
  checkNames(
    found,
    without.filter((name) => !found.members.some(({ nodeId }) => nodeId === name)),
  );
  const leader = found.members.find(({ nodeId }) => nodeId === found.leader);
  if (leader === undefined || leader.knows <= version) return undefined;
  // A node with the previous release may not tell who has voted.
  const told = upgradeSchema.parse(await leader.http.request('GET', '/v1/upgrade')).members;
  const old = oldOnes(found, without, (nodeId) => told.some((one) => one.nodeId === nodeId && one.hasVoted));
  if (old.length === 0) return undefined;
  // They are the way back, and the only ones to show that the releases agree.
  const { verdict, detail } = await audit(session, found, old);
  if (verdict !== 'ok')
    throw new CliError(
      exitCodes.conflict,
      `${detail}; the cluster stays at state version ${version}`,
      'to go back, exchange the voters again',
    );
  // An audit may take minutes, in which a person or autopilot may have exchanged the voters again.
  const voting = (await survey(session)).members.find((one) => one.voter && old.some(({ nodeId }) => nodeId === one.nodeId));
  if (voting !== undefined)
    throw new CliError(
      exitCodes.conflict,
      `${voting.name} votes again; the cluster stays at state version ${version}`,
      'upgrade or exchange it first',
    );
  for (const { nodeId, name } of old) {
    await leader.http.request('DELETE', `/v1/members/${encodeURIComponent(nodeId)}`, {
      ...(force && { body: { force } }),
      timeoutMs: session.settings.timeoutMs,
    });
    session.printer.note(`Removed ${name}, a former voter with the previous release.`);
  }
  return leader;
}

/** None if another member holds the upgrade up. A learner that has never voted is one to upgrade, not to remove. */
function oldOnes({ members, stateVersion }: Survey, without: readonly string[], hasVoted: (nodeId: string) => boolean): readonly Seen[] {
  const behind = members
    .filter(({ name, nodeId }) => !without.includes(name) && !without.includes(nodeId))
    .filter(({ voter, knows, holds }) => holds || (knows <= stateVersion && (voter || knows > 0)));
  return behind.every(({ nodeId, voter, holds }) => !voter && !holds && hasVoted(nodeId)) ? behind : [];
}
