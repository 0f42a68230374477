import { voteAnswer } from '../../src/contract/answers/votes.ts';
import { pageWith, pickFields } from '../../src/contract/lenient.ts';
import { layoutAnswerSchema } from '../cli/answers/layout.ts';
import { isUnguarded, secretsSchema, unguarded } from '../cli/answers/secrets.ts';
import type { Status } from '../cli/answers/status.ts';
import { exitCodes } from '../cli/errors.ts';
import type { ApiError, CliHttp } from '../cli/http.ts';
import { isOfThisMachine } from '../cli/operator-token.ts';
import { textOfLayout } from '../cli/regions.ts';
import type { Session } from '../cli/session.ts';
import { voteIdSchema } from '../cli/suggestions.ts';
import { cellChecks } from './cell-checks.ts';
import { clockCheck, logTimeChecks } from './clock-check.ts';
import { allAnswer, chaosChecks, type Check, healthChecks, missedRemoval, namesRemark, setupChecks } from './cluster-checks.ts';
import { historyChecks } from './history-checks.ts';
import { askStatus, isStarting, type MemberView, refusalOf, viewsOf } from './member-view.ts';
import { openPorts, securityChecks, tokenChecks } from './security-checks.ts';
import { upgradeChecks } from './upgrade-checks.ts';

/** A context outlasts the nodes that it was made with. Once they have left the cluster, its voters take their place. */
async function endpointAnswers(session: Session): Promise<{ readonly url: string; readonly status: Status | undefined }[]> {
  const { endpoints } = session.settings;
  const ask = (urls: readonly string[]) => Promise.all(urls.map(async (url) => ({ url, status: await askStatus(url, session) })));
  const given = await ask(endpoints);
  if (session.cluster.context === undefined || given.some(({ url, status }) => status !== undefined || isOfThisMachine(url))) return given;
  const members = (await statusOfStandIn(session))?.members;
  return members?.every(({ http }) => !endpoints.includes(http)) === true
    ? await ask(members.flatMap(({ voter, http }) => (voter ? http : [])))
    : given;
}

/** Runs all checks of a cluster, beginning with its endpoints. */
export async function examineCluster(session: Session): Promise<readonly Check[]> {
  const { http } = session;
  const answers = await endpointAnswers(session);
  const silent = answers.filter(({ status }) => status === undefined).map(({ url }) => url);
  const refusals = await Promise.all(silent.map((url) => refusalOf(url, session)));
  const refusal = refusals.find((found) => found !== undefined);
  // A removed node tells its status only for the tokens that it knew by then.
  const removed =
    answers.find(({ status }) => status?.removed === true)?.url ??
    silent.find((_, i) => refusals[i]?.message.includes('was removed from the cluster') === true);
  const statuses = answers.flatMap(({ status }) => status ?? []);
  // Each cell has an id of its own.
  const isOtherCell = ({ cell }: Status): boolean => cell?.of === statuses[0]?.cell?.of && cell?.number !== statuses[0]?.cell?.number;
  const clusters = new Set(statuses.filter((status) => !isOtherCell(status)).map(({ clusterId }) => clusterId));
  const answering: Check = {
    name: 'endpoints',
    ok: silent.length === 0 && clusters.size === 1,
    detail:
      silent.length > 0
        ? withoutStatus(silent, refusals)
        : clusters.size === 1
          ? allAnswer(answers.length)
          : `they belong to ${clusters.size} clusters: ${[...clusters].join(', ')}`,
    next:
      (isStarting(refusal) ? 'wait until it has read its store' : refusal?.next) ??
      (silent.length > 0 ? 'start the node, or name others with --endpoints' : 'name nodes of one cluster with --endpoints'),
  };
  const endpoints = removed === undefined ? answering : removedEndpoint(removed);
  const asked = statuses[0] ?? (await statusOfStandIn(session));
  if (asked === undefined) return [endpoints];
  const views = await viewsOf(asked, session, answers);
  // The members that such a node knows say nothing about the cluster.
  if (missedRemoval(asked, views) !== undefined) return [endpoints, ...healthChecks(asked, views)];
  const checks = [
    endpoints,
    ...chaosChecks(views),
    ...healthChecks(asked, views),
    ...setupChecks(views),
    ...(await upgradeChecks(asked, http)),
    ...(await layoutChecks(http)),
    ...securityChecks(views, await openPorts(views, session), await isUnguarded(http)),
    ...(await ballotChecks(views, http)),
    ...(await tokenChecks(http)),
    await clockCheck(views, session),
    ...logTimeChecks(views),
    ...(await secretChecks(http)),
    ...(await historyChecks(views, session)),
    ...(await cellChecks(asked, session)),
  ];
  return namesRemark(views) === undefined ? checks : checks.filter(({ name }) => !atOwnAddresses.has(name));
}

/** Checks that ask each member at its own address. They would pass without a look if no name is known here. */
const atOwnAddresses: ReadonlySet<string> = new Set(['addresses', 'client ports', 'clocks']);

/** The status of a voter that was learned for the context, whose own endpoints may be gone for good. */
async function statusOfStandIn(session: Session): Promise<Status | undefined> {
  const standIn = await session.voters?.standIn(session.settings.endpoints);
  return standIn === undefined ? undefined : await askStatus(standIn, session);
}

/** Says why endpoints tell no status. A node that refuses the token runs, and must not pass for one that is down. */
function withoutStatus(urls: readonly string[], refusals: readonly (ApiError | undefined)[]): string {
  const part = (isDenied: boolean, words: string): readonly string[] => {
    const isIn = (refusal: ApiError | undefined): boolean => (refusal?.exitCode === exitCodes.denied) === isDenied;
    const named = urls.filter((_, i) => isIn(refusals[i]));
    const why = refusals.find((refusal) => refusal !== undefined && isIn(refusal))?.message;
    return named.length === 0 ? [] : [`${words} ${named.join(', ')}${why === undefined ? '' : `: ${why}`}`];
  };
  return [...part(false, 'no answer from'), ...part(true, 'access is denied at')].join('; ');
}

const removedEndpoint = (url: string): Check => ({
  name: 'endpoints',
  ok: false,
  detail: `${url} was removed from the cluster`,
  next: "stop it, and take it out of all endpoints; if you don't trust it, revoke the tokens that were sent there",
});

const votesSchema = pageWith(pickFields(voteAnswer, 'state', 'kind', 'payload', 'leftMs').extend({ id: voteIdSchema }));

/** A check only while a vote is open that would make a learner a voter. Open votes come first in the list. */
async function ballotChecks(views: readonly MemberView[], http: CliHttp): Promise<readonly Check[]> {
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

/** Checks whether the voters are where the layout wants them. No check without a layout, or if no node can say. */
async function layoutChecks(http: CliHttp): Promise<readonly Check[]> {
  const answer = await http.request('GET', '/v1/layout', { query: { consistency: 'local' } }).catch(() => undefined);
  const { layout = null, problems = [] } = layoutAnswerSchema.safeParse(answer).data ?? {};
  if (layout === null) return [];
  const next = 'start a spare where voters are missing, and see `quorate autopilot status`; or change it with `quorate layout set`';
  return [{ name: 'layout', ok: problems.length === 0, detail: problems.join('; ') || textOfLayout(layout), next }];
}

/** Checks whether members can still open the secrets, and only they. No check if the cluster can't say. */
async function secretChecks(http: CliHttp): Promise<readonly Check[]> {
  const answer = await http.request('GET', '/v1/secrets', { query: { consistency: 'local' } }).catch(() => undefined);
  const found = secretsSchema.safeParse(answer);
  if (!found.success) return [];
  const bad = found.data.items.flatMap(({ name, problem }) => (problem === null ? [] : `${name}: ${problem}`));
  if (bad.length === 0 && found.data.items.length > 0 && (await isUnguarded(http)))
    return [{ name: 'secrets', ok: false, detail: unguarded, next: 'keep secrets in a cluster of `cluster init --guard-membership`' }];
  const detail = bad[0] ?? 'the members can open all secrets';
  const next = 'keep every seal.key while `quorate secret list` shows a problem; see docs/guide/votes.md, "Secrets"';
  return [{ name: 'secrets', ok: bad.length === 0, detail, next }];
}
