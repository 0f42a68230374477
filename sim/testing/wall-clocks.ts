import { dayMs } from '../../src/core/time.ts';
import { spanText } from '../../src/tasks/gates/gate.ts';
import { isHeld, type Task } from '../../src/tasks/task.ts';
import { startUnixMs } from '../world/machine-clock.ts';
import type { World } from '../world/world.ts';
import type { Ballots } from './ballots.ts';
import type { Story } from './story.ts';

/** A single node follows its clock at once only for a month (`LogTime`). */
const maxJumpMs = 30 * dayMs;
/** Time in which the leader hears of a jump from the other nodes. */
const followMs = 300;
/** How long `skip` lets work go on, before it moves the clocks anyway. It outlasts drawn faults. */
const maxWorkMs = 60_000;

/** The wall clocks of all nodes and processes. They jump over the time in which tasks only wait. */
export class WallClocks {
  readonly #world: World;
  readonly #story: Story;
  readonly #ballots: Ballots;
  #aheadMs = 0;
  #followedUs = 0;

  constructor(world: World, story: Story, ballots: Ballots) {
    this.#world = world;
    this.#story = story;
    this.#ballots = ballots;
  }

  get unixMs(): number {
    return Math.floor(startUnixMs + this.#world.queue.nowUs / 1000 + this.#aheadMs);
  }

  move(byMs: number): void {
    this.#aheadMs += byMs;
    for (const machine of this.#world.machines) machine.jumpClock(byMs);
  }

  /** Stops wherever a wait ends, so that the handler can go on to its next wait. `look` lets a moment pass. */
  async skip(ms: number, look: () => Promise<void>): Promise<void> {
    const goalMs = this.#aheadMs + Math.ceil(ms);
    for (;;) {
      const untilMs = this.#story.now() + maxWorkMs;
      while (!this.#isQuiet() && this.#story.now() < untilMs) await look();
      if (this.#aheadMs >= goalMs) return;
      this.#jump(goalMs - this.#aheadMs);
    }
  }

  /** Skips towards the end of a sleep, if tasks only wait. */
  skipSleep(): void {
    const waits = [...this.#world.steps.stepModel.live].flatMap((task) => task.waits);
    const endTs = waits.find(({ kind }) => kind === 'sleep')?.untilTs;
    if (endTs !== undefined && endTs - this.unixMs > followMs && this.#isQuiet()) this.#jump(endTs - this.unixMs);
  }

  #jump(mostMs: number): void {
    const ahead = [...(this.#openTasks() ?? []).map((task) => this.#idleMsOf(task)), this.#idleMsOfVotes()].filter((ms) => ms > 0);
    const byMs = ahead.reduce((least, ms) => Math.min(least, ms), Math.min(mostMs, maxJumpMs));
    this.#story.tell('clocks', `skip ${spanText(byMs)}`);
    this.#followedUs = this.#world.queue.nowUs + 1000 * followMs;
    this.move(byMs);
  }

  /** True if only time, or the test, can bring a task further. */
  #isQuiet(): boolean {
    if (this.#story.running.size > 0 || this.#world.queue.nowUs < this.#followedUs) return false;
    return this.#openTasks()?.every((task) => this.#idleMsOf(task) > 0) === true && this.#idleMsOfVotes() > 0;
  }

  #idleMsOfVotes(): number {
    const { leader } = this.#world;
    return leader === undefined ? 0 : this.#ballots.idleMsAt(this.#world.machine(leader), this.unixMs);
  }

  /** How long nothing happens to the task by itself. */
  #idleMsOf({ state, requires, notBeforeTs, deadlineTs = Infinity, extras }: Task): number {
    if (isHeld(state) || extras?.dismissal !== undefined) return 0;
    const isWaiting = state === 'blocked' || requires.includes('person');
    return Math.min(deadlineTs, isWaiting ? (extras?.logbook?.dueTs ?? Infinity) : notBeforeTs) - this.unixMs;
  }

  /** Undefined unless a running leader has applied the whole log. */
  #openTasks(): readonly Task[] | undefined {
    const { leader, steps, observer } = this.#world;
    const { replica, isPaused } = leader === undefined ? {} : this.#world.machine(leader);
    if (replica === undefined || isPaused === true || replica.appliedIndex < observer.agreed.lastIndex) return undefined;
    return [...steps.stepModel.live].flatMap(({ id }) => replica.state.tasks.get(id) ?? []);
  }
}
