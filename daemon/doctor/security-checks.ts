import { clientTokensAnswer } from '../../src/contract/answers/tokens.ts';
import { itemOf, pageWith, pickFields } from '../../src/contract/lenient.ts';
import { isLoopback } from '../../src/core/hosts.ts';
import { loopbackMachine, machineOf } from '../../src/placement/machines.ts';
import { exitCodes, tooFewVotersAdvice } from '../cli/errors.ts';
import { CliHttp } from '../cli/http.ts';
import type { Session } from '../cli/session.ts';
import { canChangeMembers, type Check } from './cluster-checks.ts';
import { askStatus, isBarred, type MemberView, refusalOf, turnoutOf } from './member-view.ts';

/** A dishonest member may have any text as its address. */
const hostOf = ({ http }: MemberView): string => (URL.canParse(http) ? new URL(http).hostname : http);

/** Whether only programs of its own machine reach a member. It may listen on more addresses than the cluster knows. */
const isLocal = (view: MemberView): boolean => isLoopback(hostOf(view)) && isLoopback(view.status?.httpHost ?? 'localhost');

/** Says which members clients reach without TLS; undefined if none. Ports on loopback need none. */
export function withoutTls(views: readonly MemberView[]): string | undefined {
  const plain = views.filter((view) => view.http.startsWith('http:') && !isLocal(view)).map(({ name }) => name);
  return plain.length === 0 ? undefined : `clients reach ${plain.join(', ')} without TLS: others can read their tokens and data`;
}

/** Names of members whose client port answers without a token. Loopback counts only if others ask for one. */
export async function openPorts(views: readonly MemberView[], { settings, context }: Session): Promise<readonly string[]> {
  const asked = views.filter((view) => view.status !== undefined);
  const { tls } = settings;
  const stranger = { at: (url: string) => new CliHttp({ endpoints: [url], tls, timeoutMs: 1_000, signal: context.interrupt }) };
  const answers = await Promise.all(asked.map(({ http }) => askStatus(http, stranger)));
  const open = asked.filter((_, i) => answers[i] !== undefined);
  const refusals = await Promise.all(asked.filter((view) => !open.includes(view)).map(({ http }) => refusalOf(http, stranger)));
  const usesTokens = refusals.some((refusal) => refusal?.exitCode === exitCodes.denied);
  return open.filter((view) => usesTokens || !isLocal(view)).map(({ name }) => name);
}

const tokensSchema = pageWith(pickFields(itemOf(clientTokensAnswer), 'id', 'creator', 'expires', 'machine'));

/** Checks that tokens expire, but for that of `cluster init`. No check for a client that may not list them. */
export async function tokenChecks(http: CliHttp): Promise<readonly Check[]> {
  const answer = await http.request('GET', '/v1/tokens', { query: { consistency: 'local' } }).catch(() => undefined);
  const found = tokensSchema.safeParse(answer);
  if (!found.success) return [];
  // A machine's token ends with `machine revoke` or `leave`.
  const items = found.data.items.filter(({ machine }) => machine === undefined);
  const lasting = items.filter(({ expires }) => expires === undefined);
  const besides = items.length < found.data.items.length ? 'apart from the tokens of machines, ' : '';
  const later = lasting.filter(({ id, creator }) => id !== 'admin' || creator !== undefined).map(({ id }) => id);
  const good = lasting.length === 0 ? 'all tokens expire' : "only the cluster's first token, admin, never expires";
  const detail = later.length === 0 ? besides + good : `these never expire: ${later.join(', ')}`;
  return [{ name: 'tokens', ok: later.length === 0, detail, next: 'create others with `quorate token create --ttl`, and revoke these' }];
}

/** Without a guard no leader opens a renewal, but any change of the voters begins an epoch. */
const newEpochAdvice = (name = 'NAME'): string =>
  `run \`quorate member demote ${name}\`, then \`quorate member promote ${name}\`, which begins a new epoch`;

/** Votes need more voters than writes do. Undefined if they have enough, or if writes have stopped too. */
function tooFewForVotes(voters: readonly MemberView[], isUnguarded: boolean): Check | undefined {
  if (voters.length < 4 || !voters.some(({ status }) => status !== undefined && canChangeMembers(status))) return undefined;
  const { down, barred, left, needed } = turnoutOf(voters);
  if (left >= needed) return undefined;
  const reasons = [
    ...(down.length === 0 ? [] : [`${down.join(' and ')} can't be reached`]),
    ...(barred.length === 0 ? [] : [`${barred.join(' and ')} lost a store`]),
  ];
  const afterLoss = isUnguarded
    ? newEpochAdvice(barred[0])
    : 'if this lasts and the members are guarded, only a new cluster helps, which drops all sealed secrets; see docs/operations.md, "When too few voters are left for a vote"';
  return {
    name: 'votes',
    ok: false,
    detail: `no vote can be decided and no secret opened: ${reasons.join('; ')}; ${left} voters are left, and it takes ${needed}`,
    next: left + down.length >= needed ? tooFewVotersAdvice : afterLoss,
  };
}

/** A cluster may stay small on purpose, so the check fails only while it has a node that could become a voter. */
function lapsedGuard(views: readonly MemberView[]): readonly Check[] {
  const voters = views.filter(({ voter }) => voter);
  if (voters.length >= 4 || !voters.some(({ status }) => status?.hasGuardLapsed === true)) return [];
  return [
    {
      name: 'guard',
      ok: voters.length === views.length,
      detail: 'too few voters are left for votes, so no spare, and no learner from before that, becomes a voter by itself',
      next: 'check their ids in `quorate member list -o json`; run `quorate member promote NODE` if you trust one, or `quorate member remove NODE`',
    },
  ];
}

/** No revocation ends such an administrator, so the setting must not outlast the emergency. */
function operatorAdmins(views: readonly MemberView[]): readonly Check[] {
  const names = views.filter(({ status }) => status?.isOperatorAdmin === true).map(({ name }) => name);
  if (names.length === 0) return [];
  const detail = `operator.token is an administrator at ${names.join(', ')}`;
  return [{ name: 'operators', ok: false, detail, next: 'once you have an admin token, restart without operator-admin' }];
}

/** Checks for what an attacker, or one lying member, could use. */
export function securityChecks(views: readonly MemberView[], open: readonly string[], isUnguarded = false): readonly Check[] {
  const voters = views.filter(({ voter }) => voter);
  const barred = voters.filter(isBarred).map(({ name }) => name);
  const renewal =
    voters.length < 4 || isUnguarded
      ? newEpochAdvice(barred[0])
      : 'start the voters that are down, or approve the open `membership` vote; see docs/guide/votes.md#epochs';
  const elsewhere = voters.filter((view) => machineOf(view, views) !== loopbackMachine);
  const shared = [...new Set(elsewhere.map((view) => machineOf(view, views)))].flatMap((host) => {
    const there = elsewhere.filter((view) => machineOf(view, views) === host).map(({ name }) => name);
    return there.length > 1 ? `${there.join(' and ')} share ${host}` : [];
  });
  const local = voters.length - elsewhere.length;
  const apart = local > 1 ? `${local} voters are on loopback: good for development only` : 'no two voters share a machine';
  const unencrypted = withoutTls(views);
  return [
    {
      name: 'TLS',
      ok: unencrypted === undefined,
      detail: unencrypted ?? 'clients reach all members by https or on their own machine',
      next: 'set http-tls-cert and http-tls-key, make advertise-http https if it is set, and restart the node (with the chart: tls.secretName); see docs/security.md',
    },
    {
      name: 'client ports',
      ok: open.length === 0,
      detail: open.length === 0 ? 'no client port answers strangers' : `all who reach ${open.join(', ')} may read and write`,
      next: 'create tokens, or let only a private network reach these ports; see docs/security.md',
    },
    {
      name: 'machines',
      ok: shared.length === 0,
      detail: shared.length === 0 ? apart : shared.join('; '),
      next: 'give each voter a machine and an operator of its own: who controls one machine controls all votes there',
    },
    ...operatorAdmins(views),
    ...lapsedGuard(views),
    tooFewForVotes(voters, isUnguarded) ?? {
      name: 'votes',
      ok: barred.length === 0,
      detail:
        barred.length === 0
          ? 'all voters that answer may take part in votes'
          : `${barred.join(' and ')} may not take part in votes, because of a lost store`,
      next: views.some(({ status }) => status !== undefined && canChangeMembers(status))
        ? renewal
        : 'restore a majority with a leader first; then run `quorate doctor` again',
    },
  ];
}
