import type { GuardedAction } from '../../../src/byzantine/certificates/guard.ts';
import { type PromotionPorts, Promotions } from '../../../src/replica/leader/promotions.ts';
import { hold } from '../../violation.ts';

const name = 'wanted-changes-get-votes';
const retryMs = 1000;
const patienceMs = 15_000;
const firstPauseMs = 60_000;
const voteMs = 600_000;
const longestPauseMs = 3_600_000;

const pauseMs = (failed: number): number => (failed === 0 ? 0 : Math.min(longestPauseMs, (firstPauseMs / 2) * 2 ** failed));

/** A vote that the leader has tried to open. */
interface Attempt {
  readonly action: GuardedAction;
  readonly atMs: number;
  refusedMs?: number;
}

/** The history of an epoch. */
interface Epoch {
  readonly number: number;
  last?: Attempt;
  neededMs?: number;
  lastNeeded?: Attempt;
  /** By payload: the last attempt and the time from which it could be repeated, until a vote is seen open. */
  readonly attempts: Map<string, Attempt>;
  readonly possibleMs: Map<string, number>;
}

/**
 * A leader opens a vote on a change that it wants, one at a time, and again after a growing pause if there was no
 * consensus. A needed change gets its vote after 15 s in any case. The leader uses every approval.
 */
export class CheckedPromotions extends Promotions {
  readonly #ports: PromotionPorts;
  readonly #opened: Attempt[];
  #epoch: Epoch | undefined;

  constructor(ports: PromotionPorts) {
    const opened: Attempt[] = [];
    super({ ...ports, votes: () => noting(ports, opened) });
    this.#ports = ports;
    this.#opened = opened;
  }

  override approvalOf(action: GuardedAction, mayAsk = true, isNeeded = false): string | undefined {
    const votes = this.#ports.votes();
    if (votes === undefined) return super.approvalOf(action, mayAsk, isNeeded);
    const { epoch: number } = votes.configuration;
    const epoch: Epoch = this.#epoch?.number === number ? this.#epoch : { number, attempts: new Map(), possibleMs: new Map() };
    this.#epoch = epoch;
    const nowMs = this.#ports.clock.monotonicMs();
    const found = votes.succession(action);
    const isPossible =
      found.state === 'none' && mayAsk && (epoch.last === undefined || votes.succession(epoch.last.action).state !== 'open');
    const [fromMs, untilMs] = isPossible ? spanOf(epoch, action, found.failed, nowMs) : [Infinity, Infinity];
    const forcedMs = isNeeded && found.state !== 'approved' ? forcedMsOf(epoch, nowMs) : Infinity;
    const approval = super.approvalOf(action, mayAsk, isNeeded);
    const attempt = this.#opened.pop();
    hold((approval !== undefined) === (found.state === 'approved'), name, () => `a leader misreads the vote on ${action.subject}`);
    if (attempt !== undefined || found.state === 'open') for (const each of [epoch.attempts, epoch.possibleMs]) each.delete(action.payload);
    if (attempt === undefined) {
      hold(nowMs < Math.min(untilMs, forcedMs), name, () => `a leader opens no vote on ${action.subject}, although it is due`);
    } else {
      hold(nowMs >= Math.min(fromMs, forcedMs), name, () => `a leader opens a vote on ${action.subject} before it may`);
      epoch.last = attempt;
      epoch.attempts.set(action.payload, attempt);
      if (isNeeded) epoch.lastNeeded = attempt;
    }
    return approval;
  }
}

/** The earliest and the latest time for the next vote on a change that has none now. */
function spanOf({ attempts, possibleMs }: Epoch, { payload }: GuardedAction, failed: number, nowMs: number): readonly [number, number] {
  const last = attempts.get(payload);
  if (last?.refusedMs !== undefined) return [last.refusedMs + retryMs, last.refusedMs + retryMs];
  if (last !== undefined) return [last.atMs + firstPauseMs, last.atMs + pauseMs(failed + 1)];
  const dueMs = possibleMs.getOrInsertComputed(payload, () => nowMs + pauseMs(failed));
  return [dueMs, dueMs];
}

/** The time from which nothing may hold up a needed change. */
function forcedMsOf(epoch: Epoch, nowMs: number): number {
  epoch.neededMs ??= nowMs;
  const { neededMs, lastNeeded: last } = epoch;
  return last === undefined || last.refusedMs !== undefined
    ? (last?.refusedMs ?? neededMs) + patienceMs
    : last.atMs + voteMs + firstPauseMs;
}

/** The node's votes, which add each attempt to `opened`. */
function noting(ports: PromotionPorts, opened: Attempt[]): ReturnType<PromotionPorts['votes']> {
  const votes = ports.votes();
  return (
    votes && {
      configuration: votes.configuration,
      succession: (action) => votes.succession(action),
      open(request, key, done) {
        const action = { ...request, payload: new TextDecoder().decode(request.payload) };
        const attempt: Attempt = { action, atMs: ports.clock.monotonicMs() };
        opened.push(attempt);
        votes.open(request, key, (answer) => {
          if (!answer.ok) attempt.refusedMs = ports.clock.monotonicMs();
          done(answer);
        });
      },
    }
  );
}
