import { permitMs } from '../../src/core/permit.ts';
import { counted } from '../../src/core/text.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { ApiError, pause } from '../cli/http.ts';
import type { Session } from '../cli/session.ts';
import { type Finding, judge, latencyMs, trafficOf } from './judge.ts';
import { isPassing } from './next.ts';
import { flawsOf, unreadyOf } from './order.ts';
import { audit, checkNames, lookMs, type Survey, survey, vitalsOf } from './survey.ts';

export interface CheckFlags {
  readonly since?: number;
  readonly without?: readonly string[];
}

const readyMs = 2 * 60_000;

/** The findings about the last step of an upgrade. */
export interface Judgement {
  readonly ok: boolean;
  /** The node that the step restarted, if a round is under way. */
  readonly node: string | null;
  readonly checks: readonly Finding[];
  /** Ready members that gave no figures. */
  readonly unseen: readonly string[];
}

/** `upgrade check`: judges the last step. @throws CliError if the cluster can't be asked. */
export async function check(session: Session, { since: sinceMs = latencyMs, without = [] }: CheckFlags): Promise<Judgement> {
  const found = await whenBack(session, without, Math.min(readyMs, sinceMs));
  const unready = unreadyOf(found, without);
  const readiness: Finding =
    unready.length > 0
      ? { check: 'readiness', verdict: 'go back', detail: flawsOf(unready) }
      : {
          check: 'readiness',
          verdict: 'ok',
          detail: `${counted(found.members.filter(({ flaw }) => flaw === undefined).length, 'node is', 'nodes are')} ready`,
        };
  const states = await audit(session, found);
  const nodes = await vitalsOf(found);
  const step = found.upgraded === undefined ? undefined : found.round;
  const ageMs = step === undefined ? Infinity : Math.max(0, Date.now() - step.atMs);
  // A node forgets what it has seen when it restarts, so the step has noted it.
  const before = step !== undefined && ageMs < sinceMs + 2 * latencyMs ? step.before : trafficOf(nodes, sinceMs, latencyMs);
  const checks = [states, readiness, ...judge({ nodes, sinceMs, stepMs: Math.min(sinceMs, ageMs), before })];
  const unseen = found.members
    .filter(({ name, flaw }) => flaw === undefined && !nodes.some((node) => node.name === name))
    .map(({ name }) => name);
  return { ok: checks.every(({ verdict }) => verdict !== 'go back'), node: step?.node ?? null, checks, unseen };
}

/** Looks at the cluster once the node of the last step is ready, or has had its time. */
async function whenBack(session: Session, without: readonly string[], withinMs: number): Promise<Survey> {
  const beganMs = performance.now();
  for (let isTold = false; ;) {
    const spentMs = performance.now() - beganMs;
    const found = await survey(session).catch((error: unknown) => {
      const isLate = spentMs >= Math.min(withinMs, session.settings.timeoutMs);
      // The only endpoint may be the node that restarts.
      if (!isLate && error instanceof ApiError && error.status === 0) return;
      if (!isPassing(error)) throw error;
      if (isLate)
        throw new CliError(
          exitCodes.unhealthy,
          `the cluster can't decide: ${error.message}`,
          'restart the last node with the previous release',
        );
    });
    if (found !== undefined) {
      checkNames(found, without);
      // The node ends its permit once it is ready. Its name may lead to its old address for a while longer.
      const { permit, round } = found;
      const restarted = permit?.node ?? (round !== undefined && Date.now() < round.atMs + permitMs ? round.node : undefined);
      const awaited = unreadyOf(found, without).find(({ name }) => name === restarted);
      if (awaited === undefined || spentMs >= withinMs) return found;
      if (!isTold) session.printer.note(`Waiting up to ${Math.ceil(withinMs / 1000)} s for ${awaited.name} to be ready.`);
      isTold = true;
    }
    await pause(2 * lookMs, session.context.interrupt);
  }
}
