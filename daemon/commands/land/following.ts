import * as z from 'zod';
import { hasEndedUnconfirmed, isFinal } from '../../../src/contract/coding/landing-end.ts';
import { landingAnswer, type LandingItem, type startedLandingAnswer } from '../../../src/contract/coding/landing.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { lookupsMs } from '../../../src/core/landing.ts';
import { isTerminal, taskStates } from '../../../src/tasks/task.ts';
import { taskPath, taskSchema } from '../../cli/answers/tasks.ts';
import { CliError, exitCodes, interrupted } from '../../cli/errors.ts';
import { shortError } from '../../cli/facts.ts';
import { pause } from '../../cli/http.ts';
import type { Session } from '../../cli/session.ts';
import { quoted } from '../../cli/suggestions.ts';
import { ProgressLine, reasonMs, tellWhyItWaits } from '../batch/progress.ts';

type ShownLanding = z.infer<typeof startedLandingAnswer>;

const endSchema = z.object({ state: z.enum(taskStates), error: z.string().nullish() });

const pollMs = 500;

export async function hasLandingEnded(id: string, { http }: Session): Promise<boolean> {
  return isTerminal(endSchema.parse(await http.persistent('GET', taskPath(id), {})).state);
}

/** Prints each step of each change, until the landing has ended or only approvals can move it. @throws CliError */
export async function followLanding(started: ShownLanding & { readonly id: string }, session: Session): Promise<void> {
  const { http, printer, settings, context } = session;
  const { id } = started;
  const goesOn = `the landing ${id} goes on; \`quorate task cancel ${taskArgument(id)}\` ends it`;
  const shown = new Map(
    started.items.flatMap((item) => (item.state === 'queued' || item.state === 'merged' ? [[item.id, lineOf(item)]] : [])),
  );
  const say = (topic: string, line: string): void => {
    if (shown.get(topic) !== line) printer.note(line);
    shown.set(topic, line);
  };
  const reasons = new ProgressLine(context);
  const endMs = performance.now() + (settings.givenTimeoutMs ?? Infinity);
  for (
    let reasonAtMs = performance.now() + reasonMs;
    !context.interrupt.aborted;
    await pause(pollMs + 50 * started.items.length, context.interrupt)
  ) {
    // The task first, so that the items of a task that has ended are final.
    const { state, error } = endSchema.parse(await http.persistent('GET', taskPath(id), {}));
    const { items } = landingAnswer.parse(await http.persistent('GET', `${taskPath(id)}/landing`, { patienceMs: lookupsMs }));
    for (const item of items) say(item.id, lineOf(item));
    if (performance.now() >= reasonAtMs) {
      reasonAtMs = performance.now() + reasonMs;
      await tellWhyUnclaimed(id, items, session, reasons);
    }
    const hasEnded = isTerminal(state);
    if (hasEnded || (state === 'blocked' && needsOnlyApprovals(items))) {
      // A landing also compares its notes with the target before it waits.
      const isUnconfirmed = hasEnded && hasEndedUnconfirmed(state, items, error);
      printLanding({ ...started, items, isUnconfirmed: isUnconfirmed || undefined }, session, hasEnded ? 'ended' : 'unfinished');
      if (state === 'succeeded' && items.every((item) => item.state === 'merged')) return;
      throw hasEnded
        ? new CliError(exitCodes.error, error ?? `the landing is ${state}, but not all changes have landed`)
        : approvalsNeeded(items);
    }
    if (performance.now() > endMs) throw new CliError(exitCodes.error, 'not all changes have landed within --timeout', goesOn);
  }
  throw interrupted(goesOn);
}

/** A landing waits for a worker itself, or for one that takes a resolution. */
async function tellWhyUnclaimed(id: string, items: readonly LandingItem[], { http, context }: Session, line: ProgressLine): Promise<void> {
  const awaited = items.find(({ state }) => state === 'revising')?.task ?? id;
  const task = taskSchema.safeParse(await http.request('GET', taskPath(awaited)).catch(() => undefined)).data;
  // A landing that is blocked pauses between two passes, and its items say why.
  if (task !== undefined && (awaited !== id || task.state === 'pending')) await tellWhyItWaits(task, context, line);
}

const lineOf = ({ id, state, detail }: LandingItem): string => `${id}  ${state}${detail === undefined ? '' : `  ${detail.split('\n')[0]}`}`;

const needsOnlyApprovals = (items: readonly LandingItem[]): boolean =>
  items.some(({ state }) => state === 'unapproved') &&
  items.every((item) => isFinal(item) || item.state === 'unapproved' || (item.state === 'queued' && item.after.length > 0));

function approvalsNeeded(items: readonly LandingItem[]): CliError {
  const waiting = items.filter(({ state }) => state === 'unapproved');
  const first = taskArgument(waiting[0]?.task ?? '');
  const vote = waiting[0]?.change?.vote;
  const approve = vote === undefined ? `quorate task review ${first} --approve` : `quorate vote cast ${vote} approve`;
  return new CliError(
    exitCodes.error,
    `waiting for approval: ${waiting.map(({ task }) => task).join(', ')}`,
    `read \`quorate task diff ${first}\`, and run \`${approve}\`; each lands once it is approved`,
  );
}

export function printLanding(landing: ShownLanding, { printer }: Session, phase: 'unfinished' | 'ended'): void {
  const { items, onto } = landing;
  printer.rows(landing, items, ['TASK', 'STATE', 'REVISION', 'DETAIL'], ({ id, state, task, detail = '-' }) => [
    id,
    state,
    task === id ? '-' : task,
    shortError(detail),
  ]);
  if (printer.format !== 'table') return;
  const ownBranch = items.find((item) => item.ownBranch !== undefined)?.ownBranch;
  const count = `${items.filter(({ state }) => state === 'merged').length} of ${items.length}`;
  if (landing.isUnconfirmed === true && phase === 'ended')
    return printer.line(`${count} were merged earlier; the landing has ended without confirming that`);
  if (landing.isUnconfirmed === true)
    return printer.line(`${count} were merged earlier; no worker has looked yet whether ${ownBranch ?? onto} still has them`);
  printer.line(`${count} landed on ${ownBranch ?? onto}`);
  if (ownBranch !== undefined)
    printer.line(`To take them, run this on ${onto} in the worker's checkout:\ngit merge --ff-only ${quoted(`refs/heads/${ownBranch}`)}`);
}
