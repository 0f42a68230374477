import { anySignal } from '../../core/abort-signals.ts';
import { codeOf, failure, QuorateError } from '../../core/errors.ts';
import { isDistrust, isTurnedAway, isUnconnected } from '../../core/hosts.ts';
import { upgradeKeys } from '../../core/permit.ts';
import type { NodeService } from '../../node/service.ts';
import { tokenIdIn } from '../../state/tokens.ts';
import { bearerOf } from '../callers.ts';
import type { Tls } from '../port/client-port.ts';
import { type Fetch, fetchAs } from '../port/own-certificate.ts';
import { pathOf } from '../problem.ts';
import type { Route, RouteAnswer } from '../route.ts';

/** Longest answer of another voter to pass on: more than any honest one gives. */
const maxPassedBytes = 64 * 1024 * 1024;

/** Time to connect to a voter, before the next one is asked. */
const connectMs = 10_000;

export const voterFetch = (tlsNow: () => Tls | undefined = () => undefined): Fetch =>
  fetchAs(tlsNow, { maxTextBytes: maxPassedBytes, timeout: connectMs });

/** How often to check that a voter is still heard. The connection to one that is frozen or cut off stays open. */
const lookMs = 2000;

/** Header of a forwarded request. The receiver must not forward it again. */
const passedOn = 'quorate-passed-on';
const passedOnTwice = failure('unavailable', `this node does not vote, and forwards no request with the header ${passedOn}; use a voter`);

/** Wraps a route so that a node that doesn't vote forwards the request to a voter. */
export const byVoter = (node: NodeService, given: Route, votes = () => !isLearner(node)): Route => ({
  ...given,
  handle(parts, rest) {
    if (votes()) return given.handle(parts, rest);
    if (rest.header(passedOn) === undefined) return askVoters(node, rest);
    // The leader ignores such commands of a learner, so the request would time out.
    return isLearner(node) ? Promise.reject(new QuorateError(passedOnTwice)) : given.handle(parts, rest);
  },
});

/** Wraps a route of keys. Only voters write those of an upgrade. */
export function upgradeKeysByVoter(node: NodeService, given: Route): Route {
  if (given.method === 'GET') return given;
  const passing = byVoter(node, given);
  return {
    ...given,
    handle(parts, rest) {
      const key = keyIn(parts.params);
      if (!key.startsWith(upgradeKeys)) return given.handle(parts, rest);
      // The voter may ask for no tokens.
      rest.check({ keys: [key], isWrite: true });
      return passing.handle(parts, rest);
    },
  };
}

const keyIn = (params: unknown): string =>
  typeof params === 'object' && params !== null && '*' in params && typeof params['*'] === 'string' ? params['*'] : '';

/** `fetch` resolves dots and backslashes, and would reach another route than the one that admitted the token. */
const keepsPath = (url: string): boolean => url.startsWith('/') && new URL(`http://voter${url}`).pathname === pathOf(url);
const changedPath = failure('invalid_argument', 'this path would change on its way to a voter; percent-encode the key or id in it');

/** A page of a dishonest voter would have the origin of this node's dashboard, and could read the token there. */
const harmlessType = (type = ''): string => (/^application\/(problem\+)?json(; charset=utf-8)?$/.test(type) ? type : 'text/plain');

function isLearner(node: NodeService): boolean {
  const { members, nodeId } = node.status();
  return members.some((member) => member.nodeId === nodeId && !member.voter);
}

/** Text to append to an error if a certificate may be its cause. */
function certificateHint(http: string, error: unknown): string | undefined {
  if (isDistrust(error)) return ` (this node refuses the certificate of ${http}: ${codeOf(error)}; it trusts those in NODE_EXTRA_CA_CERTS)`;
  return http.startsWith('https:') && isTurnedAway(error) ? ` (${http} may refuse this node's http-tls-cert)` : undefined;
}

async function askVoters(
  node: NodeService,
  { header, reply, target, signal, fetch = voterFetch() }: Parameters<Route['handle']>[1],
): Promise<RouteAnswer> {
  const { method, url, body } = target?.() ?? reply().request;
  if (!keepsPath(url)) throw new QuorateError(changedPath);
  const { members, leader } = node.status();
  const isHeard = (name: string): boolean => node.status().partition.reachable.includes(name);
  const voters = members
    .filter(({ voter }) => voter)
    .map((voter) => ({ ...voter, rank: 2 * Number(isHeard(voter.name)) + Number(voter.nodeId === leader?.nodeId) }))
    .toSorted((a, b) => b.rank - a.rank);
  // With the operator's token, a dishonest voter could cast this node's ballots once it votes.
  const isClients = tokenIdIn(bearerOf(header('authorization')) ?? '') !== undefined;
  const own = ['idempotency-key', ...(isClients ? ['authorization'] : [])].flatMap((name) => {
    const value = header(name);
    return value === undefined ? [] : [[name, value]];
  });
  const abort = new AbortController();
  signal.addEventListener('abort', () => abort.abort());
  const headers = { [passedOn]: '1', 'content-type': 'application/json', ...Object.fromEntries(own) };
  let hint = '';
  for (const { name, http } of voters) {
    // No fixed time limit, because a request may wait for a vote.
    const lost = new AbortController();
    const watch = setInterval(() => isHeard(name) || lost.abort(), lookMs);
    try {
      const answer = await fetch(`${http}${url}`, {
        method,
        headers,
        signal: anySignal(abort.signal, lost.signal),
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });
      const { status, rawHeaders = {} } = answer;
      const text = await answer.text();
      // A dishonest voter could name an address that only this node or its client reaches.
      if (status >= 300 && status < 400) throw new Error('the voter redirects');
      const given = new Map(Object.entries(rawHeaders).map(([key, value]) => [key, String(value)]));
      const kept = Object.fromEntries([...given].filter(([key]) => ['quorate-index', 'retry-after', 'location'].includes(key)));
      return { status, headers: kept, contentType: harmlessType(given.get('content-type')), body: text };
    } catch (error) {
      hint = certificateHint(http, error) ?? hint;
      // The request may have been executed. Only the client knows whether it is safe to repeat.
      if (method !== 'GET' && !isUnconnected(error) && !isDistrust(error))
        throw new QuorateError(failure('outcome_unknown', `the voter at ${http} did not answer${hint}`), { cause: error });
    } finally {
      clearInterval(watch);
    }
  }
  throw new QuorateError(failure('unavailable', `this node does not vote, and no voter answers${hint}; use another node`));
}
