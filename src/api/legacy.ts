// The forms of requests in release 0.1.0.

import { hash } from 'node:crypto';
import { failure, QuorateError } from '../core/errors.ts';
import { isObject } from '../core/object-of.ts';
import { versionWith } from '../core/state-rules.ts';
import type { NodeService } from '../node/service.ts';
import { type CommandOf, commandsIn, fingerprint, firstIn, type SessionCommand } from '../state/commands.ts';
import type { CommandResult } from '../state/results.ts';
import type { ClusterState } from '../state/state.ts';
import { digestsOfReleases } from '../state/legacy.ts';

type SubmitTask = CommandOf<'SubmitTask'>;
type Header = (name: string) => string | undefined;

const sha256 = (text: string): string => hash('sha256', text);

/** @deprecated Gives the repeat of a submission the first one's digest, if another release has computed that. */
export function withFirstDigest({ tasks, idempotency }: ClusterState, command: SubmitTask, key: string | undefined): SubmitTask {
  const known = tasks.get(command.task) ?? tasks.purged(command.task);
  const first = key === undefined ? undefined : idempotency.fingerprintOf(key);
  if (known === undefined && first === undefined) return command;
  const isFirst = (digest: string): boolean =>
    first === undefined ? digest === known?.digest : fingerprint({ ...command, digest }) === first;
  const digest = isFirst(command.digest) ? undefined : digestsOfReleases(command, sha256).find(isFirst);
  return digest === undefined ? command : { ...command, digest };
}

/** @deprecated The same for any write over a stream. Returns `write` itself unless its digest changes. */
export function asFirstWritten(state: ClusterState, write: SessionCommand): SessionCommand {
  const { command: given, idempotencyKey: key } = write;
  if (firstIn(given).op !== 'SubmitTask') return write;
  const owner = state.sessions.ownerOf(write.session);
  const [written, keys] = [commandsIn(given), given.op === 'Batch' ? given.idempotencyKeys : [key]];
  const commands = written.map((each, at) => {
    const own = keys?.[at];
    return each.op === 'SubmitTask'
      ? withFirstDigest(state, each, owner === undefined || own === undefined ? own : `${owner}/${own}`)
      : each;
  });
  const changed = commands.find((each, at) => each !== written[at]);
  if (changed === undefined) return write;
  const command = given.op === 'Batch' ? { ...given, commands } : changed;
  // Without the checksum of the client's bytes.
  return { session: write.session, seq: write.seq, acked: write.acked, idempotencyKey: key, command };
}

/**
 * @deprecated True for a session that the library of 0.1.0 has opened with this token. That library goes on over a new
 * connection without `open`. Its nonces are UUIDs with dashes, and those of later libraries have none.
 */
export const isRoamingSession = ({ sessions, version }: ClusterState, session: number, by: string | undefined): boolean =>
  /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/.test(sessions.nonceOf(session) ?? '') &&
  (version < versionWith.tokens || sessions.ownerOf(session) === by);

/** @deprecated The place of a subscription without `ts`. A stream has one, and each such `sub` replaces it. */
export const soleSubscription = -1;

/** @deprecated The fields of an agent's report over a stream, without an unknown status, NaN and the like. */
export const usableReport = ({ status, load, latencyMs, successRate }: Readonly<Record<string, unknown>>): readonly unknown[] => [
  ['available', 'busy', 'draining'].find((known) => known === status),
  ...[load, latencyMs, successRate].map((figure) => (Number.isFinite(figure) ? figure : undefined)),
];

/** The routes that ignored their body, each with the field of its query that is a condition. */
const bodiless: ReadonlyMap<string, readonly string[]> = new Map([
  ['/v1/kv/*', ['ifVersion']],
  ['/v1/agents/:id', ['generation']],
  ['/v1/tasks/:id', []],
  ['/v1/secrets/:id', []],
]);

/** Bodies that would open a security hole, by their route: the field that tells them, and the step to take. */
const unsafe: ReadonlyMap<string, readonly [field: string, advice: string]> = new Map([
  [
    '/v1/secrets/:id',
    ['value', 'a node takes no secret in clear text; store it with `quorate secret put NAME @FILE` or `client.secrets.put`'],
  ],
  [
    '/v1/members/join',
    [
      'token',
      "a join must be signed with the node's key; get a new token with `quorate member token`, and run `quorate start --join` of this release",
    ],
  ],
]);

interface RequestParts {
  readonly params: unknown;
  readonly query: unknown;
  readonly body: unknown;
}

/**
 * @deprecated Drops the body of a DELETE, but obeys a condition in it.
 * @throws QuorateError for a body that is not safe.
 */
export function presentParts(
  { method, path }: { readonly method: string; readonly path: string },
  { params, query, body }: RequestParts,
): RequestParts {
  const fields = isObject(body) ? body : {};
  const conditions = method === 'DELETE' ? bodiless.get(path) : undefined;
  if (conditions !== undefined) {
    const given = conditions.filter((name) => name in fields).map((name) => [name, JSON.stringify(fields[name])]);
    return { params, query: Object.assign(Object.fromEntries(given), query), body: undefined };
  }
  const [field, advice] = unsafe.get(path) ?? [];
  if (field !== undefined && field in fields)
    throw new QuorateError(failure('invalid_argument', `body ${field}: ${advice}`, { path: field, in: 'body' }));
  return { params, query, body };
}

/** The conditional headers of a request. */
export const conditionsIn = (header: Header): readonly string[] =>
  ['If-Match', 'If-None-Match'].filter((name) => header(name.toLowerCase()) !== undefined);

/** @deprecated True if the route obeys the header. A POST or DELETE needs its target anyway, as `If-Match: *` asks. */
export const obeysCondition = (method: string, path: string, name: string, header: Header): boolean =>
  path === '/v1/kv/*' || (method !== 'PUT' && name === 'If-Match' && header('if-match') === '*');

interface KeyRequest {
  readonly key: string;
  readonly ifVersion: number | undefined;
  readonly header: Header;
  readonly check: (subject: { keys: readonly string[]; isWrite: true }) => void;
}

/**
 * @deprecated Writes a key if its conditional headers hold, with the key's version as its entity tag. `If-Match: *`
 * is checked just before the write, and the others with it. @throws QuorateError if one doesn't hold.
 */
export function writeIfMatching(
  node: NodeService,
  request: KeyRequest,
  write: (ifVersion: number | undefined) => Promise<CommandResult>,
): Promise<CommandResult> {
  const [name, second] = conditionsIn(request.header);
  if (name === undefined) return write(request.ifVersion);
  const refuse = (): never => {
    const detail = `header ${name}: the condition does not hold; use ifVersion to write a key on a condition`;
    throw new QuorateError(failure('invalid_argument', detail, { path: name }));
  };
  const tag = request.header(name.toLowerCase()) ?? '';
  if (second !== undefined) return refuse();
  if (name === 'If-Match' && tag === '*') {
    request.check({ keys: [request.key], isWrite: true });
    return node
      .readPoint('linearizable')
      .then(() => (node.state().keys.get(request.key) === undefined ? refuse() : write(request.ifVersion)));
  }
  const version = name === 'If-Match' ? Number(/^"?(\d+)"?$/.exec(tag)?.[1]) : tag === '*' ? 0 : NaN;
  if (!Number.isSafeInteger(version) || (request.ifVersion ?? version) !== version) return refuse();
  return write(version).then((result) => (!result.ok && result.failure.code === 'version_mismatch' ? refuse() : result));
}
