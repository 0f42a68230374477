import { anySignal } from '../../core/abort-signals.ts';
import { stepLimits, type WaitKind } from '../../core/steps.ts';
import type { LoggedTerms } from '../../state/logged-votes.ts';
import type { Submission } from '../../state/work-fields.ts';
import { failedWith } from '../answers.ts';
import type { LoadedStep, Suspension } from '../calls/steps.ts';
import { Condition } from './condition.ts';
import { FatalTaskError } from './handler.ts';
import type { LogbookCopy, PlacedStep } from './logbook-copy.ts';
import { OwnWork } from './own-work.ts';
import type { RunEnding, RunParts } from './run-ending.ts';
import type { StepOrder } from './step-order.ts';
import { groupLimits, type StepWriter } from './step-writer.ts';

/** A wait as the handler has asked for it. */
export interface WaitRequest {
  readonly kind: WaitKind;
  readonly names: readonly string[];
  readonly ms: number | undefined;
  /** The child of a call. */
  readonly task?: Submission;
  readonly vote?: LoggedTerms;
}

type NewWait = WaitRequest & { readonly name: string; readonly seen: number };

export interface WaitParts extends RunParts {
  readonly logbook: LogbookCopy;
  readonly order: StepOrder;
  readonly writer: StepWriter;
  readonly ending: RunEnding;
  readonly onSuspended: () => void;
}

/** How long work outside steps keeps a task with open waits at its worker. A promise may be left unsettled for good. */
const ownWorkPatienceMs = 60_000;

/**
 * The waits that one run of a handler has called, until they have their outcomes. One loop opens the new ones, reads
 * ends while steps run, and suspends the task once the handler has nothing else to do.
 */
export class StepWaits {
  readonly #parts: WaitParts;
  readonly #ownWork: OwnWork;
  /** Each is resolved without a step if the run ends first. */
  readonly #awaited = new Map<string, (step: PlacedStep | undefined) => void>();
  /** Those that the cluster doesn't have yet. */
  readonly #unsent: NewWait[] = [];
  readonly #changed: Condition;
  /** The read that waits for the next step. */
  #tail: AbortController | undefined;
  /** `later`: the cluster has refused `OpenWaits`, as during an upgrade. One wait can still begin after the steps. */
  #opening: 'now' | 'later' = 'now';
  #isServing = false;
  #heldUntilMs = 0;
  #ownWorkUntilMs = 0;

  constructor(parts: WaitParts) {
    this.#parts = parts;
    this.#ownWork = new OwnWork(parts.attempt, () => this.#wake());
    this.#changed = new Condition(parts.client.surroundings);
    parts.ending.onChange = () => this.#wake();
  }

  /** The handler is about to get an outcome. */
  onHanding(): void {
    if (this.#awaited.size === 0 || !this.#isRunning) return;
    this.#ownWorkUntilMs = this.#parts.client.surroundings.now() + ownWorkPatienceMs;
    this.#ownWork.watch(this.#parts.client.surroundings);
    this.#wake();
  }

  /** A handler that awaits an open wait will be woken by it, and can do its own work then. */
  onAwaited(name: string): void {
    if (!this.#awaited.has(name)) return;
    this.#ownWork.forget();
    this.#wake();
  }

  /** Resolves to the step that the wait becomes. `request` is called unless the wait is open already. */
  async outcomeOf(name: string, request: () => WaitRequest | Promise<WaitRequest>): Promise<PlacedStep | undefined> {
    const { logbook, order, ending } = this.#parts;
    const { seen } = order;
    const outcome = new Promise<PlacedStep | undefined>((resolve) => this.#awaited.set(name, resolve));
    this.onAwaited(name);
    this.hold(0);
    if (!this.#isServing) void this.#serve();
    if (!logbook.openWaits.has(name)) {
      const made = request();
      this.#unsent.push({ ...('then' in made ? await ending.track(made) : made), name, seen });
    }
    this.#wake();
    return await outcome;
  }

  /** Passes on the ends that have entered the copy of the logbook. */
  onRead(steps: readonly LoadedStep[]): void {
    for (const { name } of steps) {
      this.#awaited.get(name)?.(this.#parts.logbook.stepNamed(name));
      this.#awaited.delete(name);
    }
    this.#wake();
  }

  /** Keeps the task at its worker for this time, or until the next wait, if no promise shows the handler's work. */
  hold(ms: number): void {
    this.#heldUntilMs = this.#parts.client.surroundings.now() + ms;
    this.#wake();
  }

  get #isRunning(): boolean {
    return this.#parts.ending.isRunning && !this.#parts.signal.aborted;
  }

  /** The time for which the handler counts as busy outside steps. */
  get #busyMs(): number {
    return Math.max(this.#heldUntilMs, this.#ownWork.isUnderWay ? this.#ownWorkUntilMs : 0) - this.#parts.client.surroundings.now();
  }

  get #isIdle(): boolean {
    return !this.#parts.ending.hasOpenWork && !this.#parts.order.isHanding && this.#busyMs <= 0;
  }

  #wake(): void {
    this.#changed.notify();
  }

  async #serve(): Promise<void> {
    const { order, ending } = this.#parts;
    this.#isServing = true;
    for (;;) {
      await order.untilHanded();
      if (!this.#isRunning || this.#awaited.size === 0) break;
      if (!this.#ownWork.isUnderWay) this.#ownWork.forget();
      await this.#advance().catch((thrown: unknown) => this.#fail(thrown));
    }
    this.#isServing = false;
    this.#stopTail();
    this.#ownWork.forget();
    // The losers of a race never settle once the handler has ended.
    if (!ending.hasHandlerEnded) for (const resolve of this.#awaited.values()) resolve(undefined);
    this.#awaited.clear();
  }

  async #advance(): Promise<void> {
    const { logbook, order, signal } = this.#parts;
    // A step may have been saved since `untilHanded` has resolved.
    if (order.isHanding) return undefined;
    const lone = this.#loneWait();
    if (lone !== undefined && this.#isIdle) return this.#suspend(lone);
    if (this.#unsent.length > 0 && (lone === undefined || this.#opening === 'now')) return await this.#open(lone !== undefined);
    if (this.#isIdle) return await this.#suspendUnlessNews();
    if (logbook.openWaits.size > 0 && this.#tail === undefined) void this.#readTail();
    const busyMs = this.#busyMs;
    return await this.#changed.wait(busyMs > 0 ? busyMs : Infinity, signal);
  }

  /** The command that opens the only wait and suspends the task, in one commit. */
  #loneWait(): Suspension | undefined {
    const [wait, other] = this.#unsent;
    if (wait === undefined || other !== undefined || this.#parts.logbook.openWaits.size > 0) return undefined;
    const { name, kind, names, ms } = wait;
    return kind === 'call' || kind === 'vote' ? undefined : { op: 'WaitTask', name, kind, names, ms };
  }

  async #open(isLone: boolean): Promise<void> {
    const { logbook, writer, ending } = this.#parts;
    const beyond = this.#unsent[stepLimits.steps - logbook.size - logbook.openWaits.size];
    // Before any of them begins, or their children would work for a dead task.
    if (beyond !== undefined)
      throw new FatalTaskError(
        `step ${beyond.name} exceeds the limit of ${stepLimits.steps} steps and waits; divide the work among children`,
      );
    const group = leadingGroup(this.#unsent);
    const waits = group.map(({ name, kind, names, ms, seen }) => ({ name, kind, names, ms, seen }));
    const what = group.length === 1 ? `step ${group[0]?.name}` : `the steps ${group[0]?.name} to ${group.at(-1)?.name}`;
    const tasks = group.flatMap(({ task }) => task ?? []);
    const votes = group.flatMap(({ vote }) => vote ?? []);
    try {
      await ending.track(writer.write(what, { op: 'OpenWaits', waits, tasks, votes }));
      this.#unsent.splice(0, group.length);
    } catch (error) {
      if (!isLone || !(error instanceof Error && failedWith(error.cause, 'upgrade_unfinished', 'invalid_argument'))) throw error;
      this.#opening = 'later';
    }
  }

  /** Ends may have gathered while the handler was replayed. They cost less in this run than in another one. */
  async #suspendUnlessNews(): Promise<void> {
    const { attempt, client, logbook, writer, signal } = this.#parts;
    this.#stopTail();
    const { size } = logbook;
    const { items } = await client.steps.load(attempt.task, signal, size);
    await writer.addRead(items);
    const isQuiet = logbook.size === size && this.#unsent.length === 0;
    if (isQuiet && this.#isIdle && this.#isRunning) this.#suspend({ op: 'SuspendTask', steps: size });
  }

  #suspend(suspension: Suspension): void {
    const name = [...this.#awaited.keys()].at(-1) ?? '';
    this.#parts.onSuspended();
    this.#parts.ending.pause({ is: 'wait', name, suspension });
  }

  async #readTail(): Promise<void> {
    const { attempt, client, logbook, writer, signal } = this.#parts;
    const tail = new AbortController();
    this.#tail = tail;
    try {
      const { items } = await client.steps.tail(attempt.task, anySignal(tail.signal, signal), logbook.size);
      if (!tail.signal.aborted) await writer.addRead(items);
    } catch (error) {
      if (!tail.signal.aborted) this.#fail(error);
    }
    if (this.#tail === tail) this.#tail = undefined;
    this.#wake();
  }

  #stopTail(): void {
    this.#tail?.abort();
    this.#tail = undefined;
  }

  #fail(thrown: unknown): void {
    if (failedWith(thrown, 'stale_fence')) this.#parts.tell({ is: 'stop', reason: 'lost' });
    else if (this.#isRunning) this.#parts.ending.pauseFor(thrown);
  }
}

/** As many leading waits as suit one command. */
function leadingGroup(waits: readonly NewWait[]): readonly NewWait[] {
  let length = 0;
  const end = waits.findIndex((wait, at) => {
    length += JSON.stringify(wait).length;
    return at === stepLimits.waitsAtOnce || (at > 0 && length > groupLimits.length);
  });
  return waits.slice(0, end < 0 ? undefined : end);
}
