import { statusAnswer } from '../../src/contract/answers/status.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { majority } from '../../src/core/quorum.ts';
import { isTemporaryCode } from '../../src/core/retry.ts';
import { ApiError, pause } from '../cli/http.ts';
import type { Session } from '../cli/session.ts';

/** A node that has no majority for this long is in no election. Its stop takes nothing from the cluster. */
const outageMs = 30_000;
const lookMs = 500;

/** Refusals of a cluster that needs this node at present, or in which another node restarts. */
const isNeeded = (code: string): boolean => code === 'change_pending' || code === 'would_lose_quorum';

/**
 * Repeats a request for the permit to restart while that permit may still come. `session.http` leads to the node.
 * Returns undefined if the node is to go on without the permit.
 */
export async function untilPermitted(
  { http, printer, context }: Pick<Session, 'http' | 'printer' | 'context'>,
  withinMs: number,
  request: () => Promise<unknown>,
): Promise<unknown> {
  const endMs = performance.now() + withinMs;
  const goOn = (reason: string): void => printer.note(`${reason}; going on without it`);
  let neededMs = performance.now();
  let told = '';
  do {
    try {
      return await request();
    } catch (error) {
      // Without a status, the node itself is gone.
      if (!(error instanceof ApiError) || error.status === 0) throw error;
      if (!isNeeded(error.code) && !isTemporaryCode(error.code, 'overload')) throw error;
      const { members } = pickFields(statusAnswer, 'members').parse(await http.request('GET', '/v1/status'));
      const voters = members.filter(({ voter }) => voter).length;
      if (voters - 1 < majority(voters)) return goOn('one of one or two voters never gets the permit');
      if (isNeeded(error.code)) neededMs = performance.now();
      if (performance.now() - neededMs >= outageMs) return goOn(`no permit could be given for ${outageMs / 1000} s (${error.message})`);
      if (error.message !== told) printer.note(`waiting: ${error.message}`);
      told = error.message;
    }
    await pause(Math.min(lookMs, endMs - performance.now()), context.interrupt);
  } while (performance.now() < endMs);
  return goOn('the time to wait for the permit is up');
}
