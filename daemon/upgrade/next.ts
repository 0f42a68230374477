import { transferAnswer } from '../../src/contract/answers/members.ts';
import { backAnswer } from '../../src/contract/answers/upgrade.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { type Permit, permitKey, permitMs, roundKey } from '../../src/core/permit.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { ApiError, type CliHttp, pause } from '../cli/http.ts';
import type { Session } from '../cli/session.ts';
import { latencyMs, trafficOf } from './judge.ts';
import { dueOf, objectionTo, upgradedOf, type Wish } from './order.ts';
import { audit, checkNames, lookMs, type Round, type Seen, type Survey, survey, unanswered, vitalsOf } from './survey.ts';

export interface NextFlags {
  readonly back?: boolean;
  readonly again?: boolean;
  readonly without?: readonly string[];
  readonly wait?: number;
}

const withPause = 'with one or two voters, a restart pauses the cluster: restart each node yourself, then run `quorate upgrade finish`';

/** A reason that may pass. */
class NotNow extends CliError {
  constructor(why: string, advice = 'try again, or use --wait; leave out a dead member with --without NAME') {
    super(exitCodes.unhealthy, `no node may be restarted now: ${why}`, advice);
  }
}

/** The node that has the permit to restart. */
export interface Permitted {
  readonly node: string;
  readonly nodeId: string;
  readonly voter: boolean;
  readonly untilMs: number;
  /** Number of nodes that are due after this one. */
  readonly left: number;
}

/** `upgrade next`: chooses the node that may be restarted now, and gives it the permit. Undefined if none is left. */
export async function next(
  session: Session,
  { back = false, again = false, without = [], wait = 2000 }: NextFlags,
): Promise<Permitted | undefined> {
  const wish: Wish = { isBack: back, without, release: newestVersion };
  const endMs = performance.now() + wait;
  for (;;) {
    try {
      return await step(session, wish, again);
    } catch (error) {
      const why = isPassing(error) ? new NotNow(error.message) : error;
      if (!(why instanceof NotNow) || performance.now() >= endMs) throw why;
    }
    await pause(2 * lookMs, session.context.interrupt);
  }
}

/** Whether a node has said that the cluster can't decide at present, or that another client was faster. */
export const isPassing = (error: unknown): error is ApiError => error instanceof ApiError && (error.status > 500 || error.status === 409);

async function step(session: Session, wish: Wish, isAgain: boolean): Promise<Permitted | undefined> {
  const seen = await survey(session);
  const found = isAgain ? { ...seen, upgraded: [] } : seen;
  checkNames(found, wish.without);
  const { node, left } = choose(found, wish);
  const leader = node === undefined ? found.leader : await handOver(session, found, node, wish);
  if (!wish.isBack && upgradedOf(found).length > 0) {
    const { verdict, detail } = await audit(session, { ...found, leader });
    if (verdict === 'go back') throw new CliError(exitCodes.unhealthy, `no node may be restarted: ${detail}`, goBack);
  }
  if (node === undefined) return undefined;
  const before = trafficOf(await vitalsOf(found), 0, latencyMs);
  const permit: Permit = { node: node.name, untilMs: Date.now() + permitMs, knows: node.flaw === undefined ? node.knows : 0 };
  await put(session.http, permitKey, permit, found.permitVersion);
  const others = upgradedOf(found).flatMap(({ nodeId }) => (nodeId === node.nodeId ? [] : nodeId));
  const { stateVersion: version } = found;
  const round: Round = {
    version,
    node: node.name,
    atMs: Date.now(),
    isBack: wish.isBack,
    upgraded: wish.isBack ? others : [...others, node.nodeId],
    before,
  };
  const old = wish.isBack ? oldVoters(found, node) : [];
  // The only endpoint may be the node that stops serving.
  const http = old[0] === undefined ? session.http : session.at(old[0].url);
  if (old.length > 0) await takeOldState(session, node, old, () => put(http, roundKey, { ...round, isTaking: true }));
  await put(http, roundKey, round);
  return { node: node.name, nodeId: node.nodeId, voter: node.voter, untilMs: permit.untilMs, left };
}

export const goBack = 'run `quorate upgrade next --back`, and restart the node that it names with the previous release';

/** @throws CliError if it isn't safe. */
function choose(found: Survey, wish: Wish): { readonly node: Seen | undefined; readonly left: number } {
  const { permit, round, stateVersion } = found;
  const due = dueOf(found, wish);
  if (wish.isBack && found.upgraded === undefined && due.length === 0) {
    const why = `there is no way back: no upgrade is under way, and the cluster is at state version ${stateVersion}`;
    throw new CliError(
      exitCodes.unhealthy,
      why,
      'to restart all nodes with another release of this state version, use `quorate upgrade next`',
    );
  }
  // A canary that never became ready goes back under its own permit, and a step back that was interrupted goes on.
  const isOwn = wish.isBack && round !== undefined && permit?.node === round.node && (!round.isBack || round.isTaking === true);
  const held = isOwn ? found.members.find(({ name }) => name === round.node) : undefined;
  if (permit !== undefined && held === undefined) {
    const why = `${permit.node} has the permit for another ${Math.ceil((permit.untilMs - Date.now()) / 1000)} s`;
    throw new NotNow(why, `restart ${permit.node}, and wait until it has caught up; or void the permit: quorate kv delete ${permitKey}`);
  }
  const node = held ?? due[0];
  const objection = objectionTo(node, found, wish);
  const hasSpareVoter = found.members.filter(({ voter }) => voter).length > 2;
  if (objection !== undefined) throw new NotNow(objection, node?.voter === true && !hasSpareVoter ? withPause : undefined);
  return { node, left: due.filter((other) => other !== node).length };
}

function oldVoters(found: Survey, node: Seen): readonly Seen[] {
  const upgraded = upgradedOf(found);
  return found.members.filter((one) => one !== node && one.voter && one.flaw === undefined && !upgraded.includes(one));
}

/**
 * Moves the leadership away from the node. On the way back it moves it to the previous release, whose state the node
 * will take. Returns the leader.
 */
async function handOver(session: Session, found: Survey, node: Seen, { isBack }: Wish): Promise<string | undefined> {
  const old = isBack ? oldVoters(found, node) : [];
  if (old.length === 0 ? node.nodeId !== found.leader : old.some(({ nodeId }) => nodeId === found.leader)) return found.leader;
  // A leader follows another member's wish only once a minute.
  const leader = found.members.find(({ nodeId }) => nodeId === found.leader);
  const http = leader === undefined ? session.http : session.at(leader.url);
  const answer = await http.request('POST', '/v1/leader/transfer', { body: old[0] === undefined ? {} : { to: old[0].nodeId } });
  return pickFields(transferAnswer, 'leader').parse(answer).leader;
}

const put = (http: CliHttp, key: string, value: object, ifVersion?: number): Promise<unknown> =>
  http.request('PUT', `/v1/kv/${key}`, { body: { value: JSON.stringify(value), ifVersion }, idempotencyKey: crypto.randomUUID() });

/**
 * Has the node save the leader's state in place of its own, while one of `old` leads. `write` adds an entry. The
 * node needs one more whenever it starts over, and an idle cluster has none of its own.
 */
async function takeOldState(session: Session, node: Seen, old: readonly Seen[], write: () => Promise<unknown>): Promise<void> {
  const { printer, context, settings } = session;
  const init = { body: { from: old.map(({ nodeId }) => nodeId) }, isRepeatable: true };
  const ask = async (): Promise<boolean> =>
    pickFields(backAnswer, 'done').parse(await node.http.request('POST', '/v1/upgrade/back', init)).done;
  const endMs = performance.now() + settings.timeoutMs;
  let refusal: ApiError | undefined;
  do {
    // The node may have yet to apply its permit.
    if (refusal !== undefined) await pause(lookMs, context.interrupt);
    refusal = await ask().then(
      () => undefined,
      (error: unknown) => (error instanceof ApiError ? error : unanswered(error)),
    );
  } while (refusal?.status === 409 && performance.now() < endMs);
  await write();
  if (refusal !== undefined) return printer.note(`${node.name} keeps its own state: ${refusal.message}.`);
  while (!(await ask())) {
    if (performance.now() >= endMs)
      throw new CliError(
        exitCodes.timeout,
        `${node.name} is still taking the state of the leader`,
        'it goes on meanwhile; run this again, with another node in --endpoints',
      );
    await pause(lookMs, context.interrupt);
    await write();
  }
  return printer.note(`${node.name} has taken the state of a node with the previous release, and serves nothing until its restart.`);
}
