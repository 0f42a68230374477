import { isDistrust, isTurnedAway } from '../../src/core/hosts.ts';
import { certificateQuorum } from '../../src/placement/survey.ts';
import { floorVersion } from '../../src/state/versions.ts';
import { type Status, statusSchema } from '../cli/answers/status.ts';
import { exitCodes, isInterruption } from '../cli/errors.ts';
import { ApiError } from '../cli/http.ts';
import { isOutside } from '../cli/member-names.ts';
import { type Session, wayTo } from '../cli/session.ts';

/** A member with its own status, if it answers. */
export interface MemberView {
  readonly nodeId: string;
  readonly name: string;
  readonly http: string;
  readonly peer: string;
  readonly voter: boolean;
  readonly spare?: boolean | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly status: Status | undefined;
  /** It runs, and has yet to read its store. */
  readonly isStarting?: boolean | undefined;
  /** It runs, and tells its status only for a token. A learner gets none, and no other node gets an operator's. */
  readonly wantsToken?: boolean | undefined;
  /** The asked node hears it, but no member's name is known on this machine. */
  readonly hasUnknownName?: boolean | undefined;
  /** Its port is open, but one side refuses the other's certificate. */
  readonly tlsRefusal?: ApiError | undefined;
  /** The reason why it isn't found: another node answers at its address, or it answers elsewhere. */
  readonly misplaced?: string | undefined;
}

/** True for a member that runs, although this command can't get its status. */
export const isUnchecked = ({ wantsToken, hasUnknownName }: MemberView): boolean => wantsToken === true || hasUnknownName === true;

/** Time for an answer. On a busy machine, a healthy node may need more than a second. */
const patienceMs = 2_000;

/** Asks a node for its status; undefined if it doesn't answer in time. @throws CliError if it is interrupted. */
export async function askStatus(endpoint: string, { at }: Pick<Session, 'at'>): Promise<Status | undefined> {
  try {
    return statusSchema.parse(await at(endpoint, patienceMs).request('GET', '/v1/status'));
  } catch (error) {
    if (isInterruption(error)) throw error;
    return undefined;
  }
}

/** The refusal of a node that is starting or superseded, rejects the token, or wants one; or of a certificate. */
export async function refusalOf(endpoint: string, { at }: Pick<Session, 'at'>): Promise<ApiError | undefined> {
  try {
    await at(endpoint, 1_000).request('GET', '/v1/status');
    return undefined;
  } catch (error) {
    if (isInterruption(error)) throw error;
    if (!(error instanceof ApiError)) return undefined;
    if (error.exitCode === exitCodes.denied || isStarting(error) || error.isSuperseded) return error;
    const next = endpoint.startsWith('https:') ? certificateAdvice(error) : undefined;
    return next === undefined ? undefined : new ApiError(error.code, error.message, 0, { next, cause: error.cause });
  }
}

function certificateAdvice(error: ApiError): string | undefined {
  if (isDistrust(error)) return "name the certificates to trust with --ca, or renew the node's http-tls-cert";
  return isTurnedAway(error) ? 'name a valid certificate in QUORATE_CLIENT_CERT and QUORATE_CLIENT_KEY' : undefined;
}

/** All other refusals are answers, and have a status. */
export const isOfTls = (refusal: ApiError | undefined): refusal is ApiError & { readonly status: 0 } => refusal?.status === 0;

/** A node that runs always tells its status, and one that starts never does. */
export const isStarting = (refusal: ApiError | undefined): boolean => refusal?.status === 503 && !refusal.isSuperseded;

/** A node that answered, and where. */
export interface Answer {
  readonly url: string;
  readonly status: Status | undefined;
}

/** Asks all members that a node knows for their status. `answers` may show where a member is that can't be found. */
export async function viewsOf(
  asked: Status,
  session: Pick<Session, 'at' | 'atLearner'>,
  answers?: readonly Answer[],
): Promise<readonly MemberView[]> {
  const views = await askEach(asked, session, answers);
  const others = views.filter(({ nodeId }) => nodeId !== asked.nodeId);
  if (others.length === 0 || others.some(({ status }) => status !== undefined) || !(await isOutside(asked.members))) return views;
  return views.map((view) =>
    others.includes(view) ? { ...view, misplaced: undefined, hasUnknownName: asked.partition.reachable.includes(view.name) } : view,
  );
}

const askEach = (asked: Status, session: Pick<Session, 'at' | 'atLearner'>, answers?: readonly Answer[]): Promise<readonly MemberView[]> =>
  Promise.all(
    asked.members.map(async ({ nodeId, name, http, peer, voter, spare, labels }) => {
      const isMember = (status: Status | undefined): boolean => status?.nodeId === nodeId && status.clusterId === asked.clusterId;
      const way = wayTo({ voter }, session);
      const isAsked = nodeId === asked.nodeId;
      // The node that was asked has answered already. But `doctor` also checks that its address is not another node's.
      const found = isAsked && answers === undefined ? asked : await askStatus(http, way);
      const stranger =
        found && !isMember(found) ? `at the address of ${name} (${http}) answers ${found.name} of cluster ${found.clusterId}` : undefined;
      if (isAsked) return { nodeId, name, http, peer, voter, spare, labels, status: asked, ...(stranger && { misplaced: stranger }) };
      if (found !== undefined && isMember(found)) {
        const hasForgotten = found.role === 'leader' && !found.members.some((one) => one.nodeId === asked.nodeId);
        const misplaced = `${name} leads a cluster of its own, without ${asked.name}: it started from scratch on an empty disk`;
        if (!hasForgotten || found.commitIndex > asked.commitIndex)
          return { nodeId, name, http, peer, voter, spare, labels, status: found };
        return { nodeId, name, http, peer, voter, spare, labels, status: undefined, misplaced };
      }
      const elsewhere = answers?.find(({ status }) => isMember(status));
      const misplaced = elsewhere === undefined ? stranger : `${name} answers at ${elsewhere.url}, but the cluster looks for it at ${http}`;
      const refusal = misplaced === undefined ? await refusalOf(http, way) : undefined;
      if (isOfTls(refusal)) return { nodeId, name, http, peer, voter, spare, labels, status: undefined, tlsRefusal: refusal };
      const wantsToken = way.at === session.atLearner && refusal?.status === 401;
      return { nodeId, name, http, peer, voter, spare, labels, status: undefined, misplaced, isStarting: isStarting(refusal), wantsToken };
    }),
  );

/** Below the floor no node votes yet, which says nothing about its store. */
export const isBarred = ({ status }: MemberView): boolean => status?.mayVote === false && status.stateVersion >= floorVersion;

/** Names of the voters that can't take part in a vote, and the numbers of those that are left and needed. */
export function turnoutOf(voters: readonly MemberView[]) {
  const heard = new Set(voters.flatMap(({ status }) => status?.partition.reachable ?? []));
  const down = voters.filter(({ name, status }) => status === undefined && !heard.has(name)).map(({ name }) => name);
  const barred = voters.filter(isBarred).map(({ name }) => name);
  return { down, barred, left: voters.length - down.length - barred.length, needed: certificateQuorum(voters.length) };
}

/** Members that lost their store, or only the log in it, and have not been repaired. */
export interface LostStores {
  readonly detail: string;
  readonly next: string;
  /** The voters that answer can never elect a leader, so the others can't be repaired. */
  readonly isFinal: boolean;
}

/**
 * Compares logs as in Raft §5.4.1. For a node that lost its log, the end of the lost log counts, and the node can't
 * become a candidate.
 */
const isAsNew = ({ logEnd: a }: Status, { logEnd: b }: Status): boolean => a.term > b.term || (a.term === b.term && a.index >= b.index);

/** Returns undefined if all voters that answer have whole stores. A learner that has just joined reports a lost one. */
export function lostStores({ leader }: Status, views: readonly MemberView[]): LostStores | undefined {
  const voters = views.filter(({ voter }) => voter);
  const without = (what: Status['lost']): string[] => voters.filter(({ status }) => status?.lost === what).map(({ name }) => name);
  const stores = without('store');
  const logs = without('log');
  if (stores.length + logs.length === 0) return undefined;
  const majority = Math.floor(voters.length / 2) + 1;
  const voting = voters.flatMap(({ status }) => (status === undefined || status.lost === 'store' ? [] : status));
  const canWin = (candidate: Status): boolean =>
    candidate.lost === null && voting.filter((voter) => isAsNew(candidate, voter)).length >= majority;
  const isFinal = leader === null && !voting.some(canWin);
  const missing =
    voting.length < majority ? 'a majority of whole nodes is missing' : 'no whole node has a log as up to date as the lost ones';
  return {
    detail: [
      ...(stores.length === 0
        ? []
        : [`${stores.join(' and ')} lost ${stores.length === 1 ? 'its store and has' : 'their stores and have'} no vote`]),
      ...(logs.length === 0 ? [] : [`${logs.join(' and ')} lost ${logs.length === 1 ? 'its log' : 'their logs'} and can't lead`]),
      ...(isFinal ? [missing] : []),
    ].join('; '),
    next: isFinal
      ? 'bring back the nodes or disks that are missing; if they are gone for good, use `quorate dr promote` (docs/recovery.md, "Recover from a lost majority")'
      : 'wait until the others have repaired them',
    isFinal,
  };
}
