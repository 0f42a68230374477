import { tooLate } from '../plan/lines.ts';
import type { Action, FaultLine, IneffectiveLine, Plan, Step } from '../plan/plan.ts';
import type { Outcome } from './faults.ts';

/** Faults that do nothing unless they last. */
const lasting: ReadonlySet<Action['kind']> = new Set([
  ...(['split', 'bridge', 'cut', 'clog', 'shatter', 'ambush', 'pause', 'slow', 'short', 'silence'] as const),
  ...(['lie', 'attack', 'twist', 'betray', 'forge'] as const),
]);

/** True for a step that would act, but for no time or by no amount. */
export const isVoid = (action: Action, forMs: number): boolean =>
  (forMs <= 0 && lasting.has(action.kind)) || (action.kind === 'clock' && action.ms === 0);

type Tally = Record<'happened' | 'skipped' | 'idle' | 'void', number>;

/** Counts what the steps of each line of a written scenario have done, in one run or in several. */
export class LineEffects {
  readonly #plan: Plan;
  readonly #tallies = new Map<Action, Tally>();

  constructor(plan: Plan) {
    this.#plan = plan;
    for (const { action } of plan.lines?.faults ?? []) this.#tallies.set(action, { happened: 0, skipped: 0, idle: 0, void: 0 });
  }

  /** @param atMs when its time or its event came. */
  onStep({ action, forMs }: Step, outcome: Outcome, atMs: number): void {
    const tally = this.#tallies.get(action);
    if (tally === undefined) return;
    if (outcome === 'skipped' || outcome === 'idle') tally[outcome]++;
    else if (isVoid(action, Math.min(forMs, this.#plan.faultyMs - atMs))) tally.void++;
    // An ambush only begins to wait for a leader.
    else if (action.kind !== 'ambush' || outcome === 'struck') tally.happened++;
  }

  /** Steps of these kinds have begun, and then found nothing to act on. */
  onAbandoned(kinds: readonly Action['kind'][]): void {
    for (const kind of kinds) {
      const [, tally] = [...this.#tallies].findLast(([action, { happened }]) => action.kind === kind && happened > 0) ?? [];
      if (tally === undefined) continue;
      tally.happened--;
      tally.idle++;
    }
  }

  /** True if the scenario has faults, and none has happened. */
  get areAllIneffective(): boolean {
    return this.#tallies.size > 0 && this.#tallies.values().every(({ happened }) => happened === 0);
  }

  /** In the order of the text. */
  get ineffective(): readonly IneffectiveLine[] {
    const { faults = [], replaced = [] } = this.#plan.lines ?? {};
    const ofFaults = faults.flatMap((line) => {
      const why = this.#why(line);
      return why === undefined ? [] : [{ number: line.number, text: line.text, why }];
    });
    return [...replaced, ...ofFaults].toSorted((a, b) => a.number - b.number);
  }

  #why(line: FaultLine): string | undefined {
    const tally = this.#tallies.get(line.action);
    if (tally === undefined) return undefined;
    const missed = tally.skipped + tally.idle;
    if (tally.happened === 0) return `had no effect: ${this.#cause(line, tally)}`;
    return missed === 0 ? undefined : `had no effect ${missed} of ${missed + tally.happened} times: ${this.#cause(line, tally)}`;
  }

  #cause({ action, firstMs, forMs, trigger }: FaultLine, tally: Tally): string {
    const { faultyMs, isExact } = this.#plan;
    if (firstMs >= faultyMs) return `it ${tooLate(firstMs, faultyMs)}`;
    const hint = isExact !== true && (action.kind === 'crash' || action.kind === 'kill') ? '; the line `exact faults` forces it' : '';
    if (tally.skipped > 0) return `it was skipped, because the cluster might not have survived it${hint}`;
    if (tally.idle > 0) return 'it found no node or link to act on';
    if (tally.void > 0)
      return forMs === 0 && action.kind !== 'clock' ? 'it lasts no time; add a duration, such as `for 3s`' : 'it changes nothing';
    return `its event (${action.kind === 'ambush' ? 'election' : trigger}) did not come before the scenario ended at ${faultyMs / 1000}s`;
  }
}
