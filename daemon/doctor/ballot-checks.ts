import { voteAnswer } from '../../src/contract/answers/votes.ts';
import { pageWith, pickFields } from '../../src/contract/lenient.ts';
import type { CliHttp } from '../cli/http.ts';
import { voteIdSchema } from '../cli/suggestions.ts';
import type { Check } from './cluster-checks.ts';
import type { MemberView } from './member-view.ts';

const votesSchema = pageWith(pickFields(voteAnswer, 'state', 'kind', 'payload', 'leftMs').extend({ id: voteIdSchema }));

/** A check only while a vote is open that would make a learner a voter. Open votes come first in the list. */
export async function ballotChecks(views: readonly MemberView[], http: CliHttp): Promise<readonly Check[]> {
  const learners = views.filter(({ voter }) => !voter);
  if (learners.length === 0) return [];
  const answer = await http.request('GET', '/v1/votes').catch(() => undefined);
  for (const { id, state, kind, leftMs, payload = '' } of votesSchema.safeParse(answer).data?.items ?? []) {
    // The payload lists the ids of the future voters.
    const names = learners.filter(({ nodeId }) => payload.includes(JSON.stringify(nodeId))).map(({ name }) => name);
    if (state !== 'open' || leftMs === 0 || kind !== 'membership' || names.length === 0) continue;
    const detail = `a vote that would promote ${names.join(', ')} waits for ballots`;
    const next = `check it with \`quorate vote get ${id}\`; see docs/operations.md, "CertificateNeeded"`;
    return [{ name: 'ballots', ok: false, detail, next }];
  }
  return [];
}
