import type { Command } from 'commander';
import { secureFetch } from '../../../src/client/link/secure-fetch.ts';
import { anySignal } from '../../../src/core/any-signal.ts';
import type { Status } from '../../cli/answers/status.ts';
import type { Context } from '../../cli/context.ts';
import { exitCodes, interrupted } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import type { ApiError, Http } from '../../cli/http.ts';
import { isOfThisMachine } from '../../cli/operator-token.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { isUnguarded, secretsSchema, unguarded } from '../secret.ts';
import { ballotChecks } from './ballot-checks.ts';
import { cellChecks } from './cell-checks.ts';
import { chaosChecks, type Check, failOn, healthChecks, missedRemoval, setupChecks, showChecks } from './cluster-checks.ts';
import { historyChecks } from './history-checks.ts';
import { layoutChecks } from './layout-checks.ts';
import { askStatus, isStarting, type MemberView, refusalOf, viewsOf } from './member-view.ts';
import { runtimeCheck } from './runtime-check.ts';
import { openPorts, securityChecks, tokenChecks } from './security-checks.ts';

// Loads a whole node, which only --data-dir needs.
const machine = () => import('./machine-checks.ts');

/** `doctor`: checks a cluster and a local node, and says how to repair what fails. */
export function addDoctorCommand(program: Command, context: Context): void {
  program
    .command('doctor')
    .description('check the cluster, and with --data-dir a local node; exit 8 if something is wrong')
    .option('--data-dir <dir>', "a node's data directory (env QUORATE_DATA_DIR)")
    .addHelpText('after', example('quorate doctor --data-dir /var/lib/quorate'))
    .action(async ({ dataDir = context.env['QUORATE_DATA_DIR'] }: { readonly dataDir?: string }, command: Command) => {
      const session = openSession(command, context);
      const checks = [
        runtimeCheck(),
        ...(dataDir === undefined ? [] : await (await machine()).nodeChecks(dataDir, context.env, session)),
        ...(await clusterChecks(session)),
      ];
      // A check that gets no answer is left out or passes.
      if (context.interrupt.aborted) throw interrupted();
      showChecks(session.printer, checks);
      failOn(checks, exitCodes.unhealthy);
    });
}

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

async function clusterChecks(session: Session): Promise<readonly Check[]> {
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
          ? `all ${answers.length} answer`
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
  return [
    endpoints,
    ...chaosChecks(views),
    ...healthChecks(asked, views),
    ...setupChecks(views),
    ...(await layoutChecks(http)),
    ...securityChecks(views, await openPorts(views, session), await isUnguarded(http)),
    ...(await ballotChecks(views, http)),
    ...(await tokenChecks(http)),
    await clocks(views, session),
    ...(await secrets(http)),
    ...(await historyChecks(views, session)),
    ...(await cellChecks(asked, session)),
  ];
}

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

/** Checks whether members can still open the secrets, and only they. No check if the cluster can't say. */
async function secrets(http: Http): Promise<readonly Check[]> {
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

/**
 * Limit of the difference between clocks. Beyond it, agents look silent to some nodes, and the time of the log jumps
 * when the leader changes.
 */
const mostSkewMs = 2000;

async function clocks(views: readonly MemberView[], session: Session): Promise<Check> {
  const running = views.filter(({ status }) => status !== undefined);
  const skews = await Promise.all(running.map(async ({ name, http }) => ({ name, ms: await skewOf(http, session) })));
  const wrong = skews.filter(({ ms }) => Math.abs(ms) > mostSkewMs);
  return {
    name: 'clocks',
    ok: wrong.length === 0,
    detail:
      wrong.length === 0
        ? `within ${mostSkewMs / 1000} s of this machine's`
        : wrong.map(({ name, ms }) => `${name} is ${Math.round(Math.abs(ms) / 1000)} s ${ms > 0 ? 'ahead' : 'behind'}`).join(', '),
    next: "run a time service such as chrony on every machine; nodes whose clocks are an hour apart can't connect",
  };
}

/** Returns how far a node's clock is ahead of the local one, to the second; 0 if unknown. */
async function skewOf(endpoint: string, { settings, context }: Session): Promise<number> {
  try {
    const beganMs = Date.now();
    const signal = anySignal(context.interrupt, AbortSignal.timeout(1_000));
    const response = await secureFetch(settings.tls)(new URL('/livez', endpoint).href, { method: 'GET', headers: {}, signal });
    await response.text();
    const theirsMs = Date.parse(String(response.rawHeaders?.['date']));
    // The header has no fractions of a second.
    return Number.isNaN(theirsMs) ? 0 : theirsMs + 500 - (beganMs + Date.now()) / 2;
  } catch {
    return 0;
  }
}
