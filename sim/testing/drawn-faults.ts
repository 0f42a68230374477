import { defined } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import { defaultSettings } from '../../src/tasks/queues.ts';
import { isHeld } from '../../src/tasks/task.ts';
import { voteTriggers } from '../plan/plan.ts';
import type { FaultsParts, FaultInjector } from './fault-injector.ts';
import type { Aim, Program } from './program.ts';
import { type ProcessFault, type ProcessFaultKind, readScript, type StepMoment } from './script.ts';
import { StepSweep } from './step-sweep.ts';

/** Drawn faults come in waves. Those of the nodes begin within `stormMs`, and the rest of a wave is calm. */
export const waveMs = 30_000;
const stormMs = 8000;
const usualAttempts = defaultSettings.task.maxAttempts;
/** A long fault outlasts the default lease and time to live, so that the cluster takes the task away. */
const longMs = 11_000;
/** Early in a wave, a long fault may last until this time, so that another worker finishes the task meanwhile. */
const lateMs = 20_000;
const longFaults: readonly ProcessFaultKind[] = ['pause', 'pause', 'disconnect'];
const shortFaults: readonly ProcessFaultKind[] = ['kill', 'kill', 'kill', 'crash', 'disconnect'];

/**
 * Half of the faults come up to a second late. In a wait, only some of its concurrent operations have ended by then.
 * After a handler, the cluster has its result, and the work that it has left behind may not be done.
 */
const drawDelay = (random: Random): number => (random.below(2) === 0 ? 0 : 1 + random.below(2 << random.below(10)));

const delayOf = (ms: number): string => (ms === 0 ? '' : ` after ${ms}ms`);

/** A fault that is about to be drawn. */
interface Draw {
  /** Its line begins with `when`, and ends with `name`. */
  readonly when: string;
  readonly name: string;
  /** By default the kind is drawn too. */
  readonly kind?: ProcessFaultKind | undefined;
  /** True if it leaves one of the first wave's two faults to the sweep. All leave the long one to its pause. */
  readonly yields: boolean;
}

/**
 * The faults that a seed draws, in its own mixture (swarm testing, Groce et al. 2012). The first wave begins at once.
 * They are few enough that a correct worker finishes a short task within a wave, and within the default number of
 * attempts: in any `waveMs` at most two hit processes, and only one of them is long. The kills of `StepSweep` may be
 * more, because each saved step renews the attempts.
 */
export class DrawnFaults {
  readonly #lines: string[] = [];
  readonly #parts: FaultsParts;
  readonly #injector: FaultInjector;
  readonly #random: Random;
  readonly #sweep: Sweep;
  readonly #stepSweep: StepSweep;
  /** The first task of each type. */
  readonly #firsts = new Set<string>();
  /** The first task of a type is hit with the chance 3 / (4 * odds). */
  readonly #odds: number;
  #recent: readonly { readonly atMs: number; readonly isLong: boolean }[] = [];
  readonly #hit = new Set<string>();

  constructor(parts: FaultsParts, injector: FaultInjector, random: Random, seed: number) {
    this.#parts = parts;
    this.#injector = injector;
    this.#random = random;
    this.#sweep = new Sweep(seed);
    this.#stepSweep = new StepSweep(seed);
    this.#odds = oneOf(random, [1, 1, 1, 4]);
    this.#wave();
    for (const trigger of voteTriggers) parts.world.triggers.next(trigger, (node) => this.#onVote(node));
  }

  /** The faults that have begun, as lines of a script that can be shrunk and replayed. */
  get lines(): readonly string[] {
    return this.#lines;
  }

  /** Draws the fault of a handler's call, which is the `call`th for its task and the `ofType`th for the task's type. */
  aimAt(program: Program, id: string, call: number, ofType: number): Aim | undefined {
    if (this.#hit.has(id)) return undefined;
    const random = this.#random;
    if (ofType === 1) this.#firsts.add(id);
    const goesOn = this.#firsts.has(id) && this.#parts.world.steps.stepModel.of(id)?.hasWritten === true;
    const sweep = (ofType === 1 || goesOn) && this.#sweep.pending !== undefined ? this.#sweep : undefined;
    // Ever rarer, so that the first task is hit as often as one of the hundredth to the two hundredth.
    const isDrawn = random.below(4 * this.#odds * ofType) <= 2;
    if (sweep === undefined && !isDrawn) return undefined;
    const chosen = oneOf(random, [1, 1, 2, 2, 3, 4 + random.below(4 << random.below(4)), Infinity, Infinity]);
    const afterMs = drawDelay(random);
    const afterEndMs = drawDelay(random);
    const task = `${id}${call === 1 ? '' : ` call ${call}`}`;
    let during: Pick<Draw, 'when' | 'kind'> | undefined;
    const delayAt = (wait: number): number | undefined => {
      const fault = sweep === undefined ? (wait === chosen ? { afterMs, kind: undefined } : undefined) : sweep.onWait();
      if (fault !== undefined) during = { when: `during ${task} wait ${wait}${delayOf(fault.afterMs)}`, kind: fault.kind };
      return fault?.afterMs;
    };
    const inject = (hasEnded: boolean): void => {
      const moment = hasEnded ? { when: `after ${task}${delayOf(afterEndMs)}` } : during;
      if (moment !== undefined && this.#inject(program, { ...moment, name: 'worker', yields: ofType === 1 })) this.#hit.add(id);
    };
    // `settle` waits for it, so a fault that can't strike would change the run without a line in its script.
    return { delayAt, delayAtEnd: () => (isDrawn && this.#hasRoom(program, ofType === 1) ? afterEndMs : undefined), inject };
  }

  /** A process is at a moment of a step, which `when` names for a script. */
  onStep(program: Program, moment: StepMoment, step: string, when: string): void {
    const kind = this.#stepSweep.faultAt(moment, step);
    if (kind === undefined || program.life.isHalted || (kind === 'pause' && this.#hadLong)) return;
    const open = [...this.#parts.world.steps.stepModel.live];
    if (open.some(({ last, attemptsBefore }) => isHeld(last.state) && last.attempt - attemptsBefore >= usualAttempts)) return;
    this.#stepSweep.onStruck(step);
    this.#deal(program, when, 'worker', { kind, forMs: kind === 'kill' ? 100 : longMs + 4000 });
  }

  /** In half of the runs a fault of nodes follows the first proposal, and in half the first certificate. */
  #onVote(node: NodeId): void {
    const random = this.#random;
    const { world, story } = this.#parts;
    if (random.below(2) === 0) return;
    const it = `n${world.machines.findIndex(({ id }) => id === node) + 1}`;
    const action = oneOf(random, ['crash leader', `crash ${it}`, 'crash all', 'pause leader', 'split leader | others']);
    const fault = `for ${(200 + 100 * random.below(29)) / 1000}s ${action}`;
    world.queue.after(1000 * drawDelay(random), () => {
      this.#lines.push(`at ${Math.round(story.now()) / 1000}s ${fault}`);
      this.#injector.schedule(readScript([fault], world.size).plan);
    });
  }

  get #hadLong(): boolean {
    return this.#recent.some(({ isLong, atMs }) => isLong && this.#parts.story.now() - atMs < waveMs);
  }

  /** The fault of the sweep, while the first wave keeps room for it. */
  get #reserved(): Sweep['pending'] {
    return this.#parts.story.now() < waveMs ? this.#sweep.pending : undefined;
  }

  #hasRoom({ life }: Program, yields: boolean): boolean {
    this.#recent = this.#recent.filter(({ atMs }) => this.#parts.story.now() - atMs < waveMs);
    return !life.isOver && this.#recent.length < (yields && this.#reserved !== undefined ? 1 : 2);
  }

  /** Returns false if processes have had enough faults for now. */
  #inject(program: Program, { when, name, kind: wanted, yields }: Draw): boolean {
    if (!this.#hasRoom(program, yields)) return false;
    const random = this.#random;
    const atMs = this.#parts.story.now();
    const mayBeLong = this.#reserved?.kind !== 'pause' && !this.#stepSweep.awaitsPause && !this.#hadLong;
    const isLong = mayBeLong && (wanted === undefined ? random.below(2) === 0 : wanted === 'pause');
    const kind = wanted ?? oneOf(random, isLong ? longFaults : shortFaults);
    const tenths = Math.ceil((isLong ? Math.max(1000, lateMs - longMs - (atMs % waveMs)) : 2000) / 100);
    const forMs = (isLong ? longMs : 100) + 100 * (wanted === 'pause' ? tenths - 1 : random.below(tenths));
    this.#deal(program, when, name, { kind, forMs });
    return true;
  }

  #deal(program: Program, when: string, name: string, { kind, forMs }: ProcessFault): void {
    this.#recent = [...this.#recent, { atMs: this.#parts.story.now(), isLong: forMs >= longMs }];
    this.#lines.push(`${when} for ${forMs / 1000}s ${kind} ${name}`);
    this.#injector.inject(program, { kind, forMs });
  }

  #wave(): void {
    const random = this.#random;
    const { world, story, programs } = this.#parts;
    const at = (ms: number, job: (when: string) => void): void =>
      world.queue.after(ms * 1000, () => job(`at ${Math.round(story.now()) / 1000}s`));
    // As often within the first 20 ms as within the last 6 s: many tests do all their work at once.
    const soon = (): number => Math.round(stormMs ** (random.below(1000) / 1000));
    for (let left = random.below(4), atMs = soon(); left > 0 && atMs < stormMs; left--) {
      const forMs = 200 + 100 * random.below(29);
      const fault = `for ${forMs / 1000}s ${drawNodeFault(random, world.size)}`;
      at(atMs, (when) => {
        this.#lines.push(`${when} ${fault}`);
        this.#injector.schedule(readScript([fault], world.size).plan);
      });
      atMs += forMs + soon();
    }
    if (random.below(4) === 0)
      at(soon(), (when) => {
        const program = programs.size === 0 ? undefined : oneOf(random, [...programs.values()]);
        // A kill would spoil the sweep: it ends a handler before its wait, or during its pause.
        const isSweeping = this.#reserved !== undefined && story.running.size > 0;
        if (program === undefined || program.life.isHalted || isSweeping) return;
        this.#inject(program, { when, name: program.name, yields: true });
      });
    at(waveMs, () => this.#wave());
  }
}

function drawNodeFault(random: Random, nodes: number): string {
  const one = random.below(2) === 0 ? 'leader' : `n${1 + random.below(nodes)}`;
  const alone = ['crash all', `pause ${one}`, `slow ${one} ${50 + 10 * random.below(30)}ms`];
  const together = [`crash ${one}`, `kill ${one}`, `split ${one} | others`, `cut ${one} > others`, 'shatter'];
  return oneOf(random, nodes < 3 ? alone : [...alone, ...together]);
}

const oneOf = <T>(random: Random, items: readonly T[]): T => defined(items[random.below(items.length)], 'there is a choice');

/**
 * The faults of each wait. After 1 ms, a request of the client has left and its answer hasn't come. So a paused handler
 * goes on with an old answer, where an unsent request would time out.
 */
const faults = [
  { kind: 'kill', afterMs: 1 },
  { kind: 'pause', afterMs: 1 },
  { kind: 'kill', afterMs: 0 },
] as const;
/** So many fit into the default of 50 seeds. */
const maxWaits = 12;

/**
 * Three seeds of four try the waits of handlers one by one, because draws would miss a single one too often. The waits
 * are those of the first call for each type of task, and of the calls that go on from its steps. They are counted
 * together, in the order in which they begin.
 */
class Sweep {
  /** Undefined in the other seeds, and once the wait has come. */
  pending: (typeof faults)[number] | undefined;
  #waitsLeft: number;

  constructor(seed: number) {
    this.#waitsLeft = Math.ceil(seed / 4);
    this.pending = this.#waitsLeft > maxWaits ? undefined : faults[(seed - 1) % 4];
  }

  /** Counts a wait. Returns its fault if it is this seed's. */
  onWait(): Sweep['pending'] {
    const { pending } = this;
    if (--this.#waitsLeft !== 0) return undefined;
    this.pending = undefined;
    return pending;
  }
}
