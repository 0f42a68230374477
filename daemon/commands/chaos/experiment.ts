import * as z from 'zod';
import { secureFetch } from '../../../src/client/link/secure-fetch.ts';
import { problemAnswer } from '../../../src/contract/answers/general.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { drawnId } from '../../../src/core/cell.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { isOperatorToken } from '../../../src/state/tokens.ts';
import { durationText } from '../../cli/arguments.ts';
import { budgetMs, budgetShare, percentText } from '../../cli/error-budget.ts';
import { CliError, exitCodes, interrupted, usageError } from '../../cli/errors.ts';
import { ApiError, pause } from '../../cli/http.ts';
import { type Session, wayTo } from '../../cli/session.ts';
import type { MemberView } from '../../doctor/member-view.ts';
import { askMembers, chosen } from './members.ts';
import { WriteWatch } from './write-watch.ts';

export interface ChaosFlags {
  readonly for: number;
  readonly budget: number;
  readonly objective: number;
  readonly from?: readonly string[];
  readonly direction?: string;
  readonly by?: number;
  readonly size?: number;
  readonly percent?: number;
}

const endings = {
  time: 'the fault has ended',
  budget: 'the budget is spent, so the fault was taken back',
  key: 'a key was pressed, so the fault was taken back',
  signal: 'the fault was taken back',
};
type Ending = keyof typeof endings;

/** Time limit of a write that measures, and of a look at a node. */
const requestMs = 2000;
const lookMs = 20;
/** Time that the nodes have to be ready again. */
const returnMs = 60_000;

/**
 * Puts a fault on some nodes, and measures the time without writes until they are ready again. Each fault lasts while
 * its request is open. So closing the connections takes all back at once, and so does the death of this process.
 */
export async function experiment(kind: string, words: readonly string[], flags: ChaosFlags, session: Session): Promise<void> {
  const { printer, context } = session;
  const members = await askMembers(session);
  const targets = chosen(words, members);
  const body = bodyOf(kind, flags, targets, members);
  checkAllowed(targets);
  const nodes = targets.map(({ name }) => name);
  // Writes of another cell would go on without these nodes.
  const key = drawnId('quorate-chaos', targets[0]?.status?.cell ?? { number: 0, of: 1 });
  const allowedMs = flags.budget * budgetMs(flags.objective);
  const takeBack = new AbortController();
  const endKeys = context.onKey((text) => takeBack.abort(text === '\u0003' ? 'signal' : 'key'));
  const doors = members.filter(({ voter }) => voter).map(({ http }) => session.at(http, requestMs));
  let watch: WriteWatch | undefined;
  try {
    const value = `${kind} ${nodes.join(',')} for ${durationText(flags.for)}`;
    const hits = targets.some(({ status }) => status?.role === 'leader') ? 'leader' : 'followers';
    const started = await WriteWatch.start({ cluster: session.http, nodes: doors, key, value, hits });
    watch = started;
    const limit = `${(allowedMs / 1000).toFixed(1)} s without writes (${percentText(flags.budget)} of a month's error budget)`;
    if (printer.format === 'table') printer.note(`For ${durationText(flags.for)}, or until ${limit}. Any key takes the fault back.`);
    const beganMs = performance.now();
    const unconfirmed = new Set(nodes);
    const faults = Promise.all(
      targets.map((target) => inflict(target, body, takeBack.signal, session, () => unconfirmed.delete(target.name))),
    );
    const ending = await endOf(faults, takeBack, () => started.figures.downMs >= allowedMs, beganMs + flags.for, context.interrupt);
    const lastedMs = Math.round(performance.now() - beganMs);
    endKeys();
    // The figures would pass for the cost of a fault that may never have begun.
    if (ending === 'time' && unconfirmed.size > 0)
      throw new CliError(
        exitCodes.unavailable,
        `${[...unconfirmed].join(', ')} did not confirm the fault within ${(lastedMs / 1000).toFixed(1)} s, so it was taken back`,
        'run `quorate doctor`, or try a longer --for',
      );
    if (printer.format === 'table') printer.line(`after ${(lastedMs / 1000).toFixed(1)} s ${endings[ending]}`);
    const missing = ending === 'signal' ? null : await notReady(targets, key, session);
    const { longestMs, downMs } = started.figures;
    const share = budgetShare(downMs, flags.objective);
    printer.value({ kind, nodes, ended: ending, lastedMs, longestMs, downMs, budgetShare: share, notReady: missing }, () =>
      downMs === 0
        ? `no time without writes; at most ${longestMs} ms passed between two of them`
        : `${downMs} ms without writes, the longest pause ${longestMs} ms: ${percentText(share)} of a month's error budget`,
    );
    if (missing === null) throw interrupted();
    if (missing.length > 0)
      throw new CliError(
        exitCodes.unhealthy,
        `not ready ${returnMs / 1000} s after the fault: ${missing.join(', ')}`,
        'run `quorate doctor`',
      );
    if (downMs >= allowedMs) throw new CliError(exitCodes.unhealthy, `the fault has spent its budget of ${limit}`);
  } finally {
    takeBack.abort();
    watch?.stop();
    endKeys();
  }
}

function bodyOf(kind: string, flags: ChaosFlags, targets: readonly MemberView[], members: readonly MemberView[]): string {
  const others = (flags.from === undefined ? members : chosen(flags.from, members)).filter((member) => !targets.includes(member));
  const hasPeers = kind === 'cut' || kind === 'delay';
  // If all nodes are named, each loses its links to the others.
  const isEverybody = flags.from === undefined && members.length > 1;
  if (hasPeers && others.length === 0 && !isEverybody)
    throw usageError('no node is at the other end of the links', 'name others with --from');
  const peers = hasPeers && others.length > 0 ? others.map(({ name }) => name) : undefined;
  const { for: forMs, direction, by: delayMs, size: megabytes, percent } = flags;
  return JSON.stringify({ kind, forMs, peers, direction, delayMs, megabytes, percent });
}

/** Asks before the first fault begins, because a kill can't be undone. */
function checkAllowed(targets: readonly MemberView[]): void {
  const silent = targets.find(({ status }) => status === undefined);
  if (silent?.wantsToken === true)
    throw usageError(
      `${silent.name} gets no token, because ${silent.voter ? "this one is an operator's" : "it doesn't vote"}`,
      'name its URL in --endpoints',
    );
  if (silent !== undefined) throw new CliError(exitCodes.unavailable, `${silent.name} does not answer`, 'run `quorate doctor`');
  const refusing = targets.filter(({ status }) => status?.chaos.allowed !== true).map(({ name }) => name);
  if (refusing.length > 0)
    throw new CliError(
      exitCodes.denied,
      `faults are not allowed on ${refusing.join(', ')}`,
      'set allow-chaos = true in node.toml and restart the node, or use `quorate dev up --allow-chaos`',
    );
}

const problemSchema = pickFields(problemAnswer, 'code', 'detail');
/** More than an honest node answers. */
const maxAnswerBytes = 32 * 1024;

/** Resolves when the node has ended the fault, or the connection is closed. @throws ApiError if it doesn't begin. */
async function inflict(
  { name, http, voter }: MemberView,
  body: string,
  signal: AbortSignal,
  session: Session,
  onBegun: () => void,
): Promise<void> {
  const { settings, printer } = session;
  const token = (voter && !isOperatorToken(settings.token)) || settings.endpoints.includes(http) ? settings.token : undefined;
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  const answer = await secureFetch({ ...settings.tls, keepAlive: false })(`${http}/v1/chaos`, {
    method: 'POST',
    headers,
    body,
    signal,
  }).catch((error: unknown) => {
    throw new ApiError('unavailable', `${name} does not answer: ${messageOf(error)}`, 0);
  });
  if (answer.ok) onBegun();
  let text = '';
  try {
    for await (const piece of answer.body ?? []) {
      if (answer.ok && text === '' && printer.format === 'table') printer.line(`${name}: ${Buffer.from(piece).toString().split('\n')[0]}`);
      text += Buffer.from(piece).toString();
      if (text.length > maxAnswerBytes) break;
    }
  } catch {
    // A killed node doesn't finish its answer.
  }
  if (answer.ok) return;
  const { code, detail } = problemSchema.parse(JSON.parse(text));
  throw new ApiError(code, `${name}: ${detail}`, answer.status);
}

/** Waits for the first reason to end the faults, and takes them back. @throws ApiError if a node refuses its fault. */
async function endOf(
  faults: Promise<unknown>,
  takeBack: AbortController,
  isSpent: () => boolean,
  endMs: number,
  interrupt: AbortSignal,
): Promise<Ending> {
  const { signal } = takeBack;
  const watching = async (): Promise<void> => {
    while (!signal.aborted) {
      if (interrupt.aborted) takeBack.abort('signal');
      else if (isSpent()) takeBack.abort('budget');
      // The nodes end their faults themselves. This is for one whose answer gets lost.
      else if (performance.now() > endMs + requestMs) takeBack.abort('time');
      await pause(lookMs, signal);
    }
  };
  await Promise.race([watching(), faults.catch((error: unknown) => (signal.aborted ? undefined : Promise.reject(error)))]);
  takeBack.abort('time');
  return z.enum(['time', 'budget', 'key', 'signal']).parse(signal.reason);
}

/** Waits until the nodes are ready. Returns the names of those that aren't after `returnMs`. */
async function notReady(targets: readonly MemberView[], key: string, session: Session): Promise<readonly string[]> {
  const endMs = performance.now() + returnMs;
  const waitFor = async (member: MemberView): Promise<readonly string[]> => {
    const node = wayTo(member, session).at(member.http, requestMs);
    while (performance.now() < endMs) {
      try {
        await node.request('GET', '/readyz');
        // A node that was paused or cut off may take itself for ready. A read shows that it is in touch with a leader.
        await node.request('GET', `/v1/kv/${key}`);
        return [];
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        if (error.code === 'not_found') return [];
        await pause(100, session.context.interrupt);
      }
    }
    return [member.name];
  };
  return (await Promise.all(targets.map(waitFor))).flat();
}
