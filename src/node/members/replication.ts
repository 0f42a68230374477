import { defined } from '../../core/assert.ts';
import type { ReplyTo, Requests } from '../../replica/requests/requests.ts';
import type { QuestionOf } from '../../wire/questions.ts';
import type { CurrentMember } from './genesis.ts';
import type { MemberReplication, ReplicationStatus, RequestBounds } from '../service.ts';
import { settle } from '../waits.ts';

/** Asks the leader how far each member has come. */
export async function askReplication(
  requests: Pick<Requests, 'upgrade'>,
  members: () => readonly CurrentMember[],
  { timeoutMs, signal }: RequestBounds,
): Promise<ReplicationStatus> {
  const { replication } = await settle<ReplyTo<QuestionOf<'upgrade'>>>(
    (done) => requests.upgrade(undefined, timeoutMs, done),
    signal,
    false,
  );
  const { leader, term, commitIndex, lastIndex, members: progress } = defined(replication, 'a leader tells how far the members have come');
  const told = new Map(progress.map((member) => [member.node, member]));
  const rows = members().flatMap(({ nodeId, name, voter, labels }): readonly MemberReplication[] => {
    const member = told.get(nodeId);
    if (member === undefined) return [];
    const { state, match, lagMs, silentMs } = member;
    const role = nodeId === leader ? 'leader' : voter ? 'follower' : 'learner';
    const place = { region: labels?.['region'] ?? null, zone: labels?.['zone'] ?? null };
    const lagEntries = Math.max(0, commitIndex - match);
    return [{ nodeId, name, role, ...place, state, matchIndex: match, lagEntries, lagMs, lastContactMs: silentMs }];
  });
  return { leader, term, commitIndex, pendingEntries: Math.max(0, lastIndex - commitIndex), members: rows };
}
