import { secureFetch } from '../../src/client/link/secure-fetch.ts';
import { anySignal } from '../../src/core/abort-signals.ts';
import { spanText } from '../../src/tasks/gates/gate.ts';
import type { Session } from '../cli/session.ts';
import type { Check } from './cluster-checks.ts';
import type { MemberView } from './member-view.ts';

/**
 * Limit of the difference between clocks. Beyond it, agents look silent to some nodes, and the time of the log jumps
 * when the leader changes.
 */
const mostSkewMs = 2000;

/** Compares the clock of each running member with the local one. */
export async function clockCheck(views: readonly MemberView[], session: Session): Promise<Check> {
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

/** Fails if the log's time is far behind the leader's clock, as after a sleep that was too long to be believed. */
export function logTimeChecks(views: readonly MemberView[]): readonly Check[] {
  return views.flatMap(({ name, status }) => {
    const lagMs = status?.logTimeLagMs;
    if (lagMs === undefined) return [];
    const detail = `the log's time is ${spanText(lagMs)} behind the clock of ${name}, so schedules, delays and expiries are late`;
    const next = `if that clock is right, restart ${name}; on a machine of \`quorate up\`, run \`quorate down\` and \`quorate up\``;
    return [{ name: 'log time', ok: false, detail, next }];
  });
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
