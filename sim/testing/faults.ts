import type { WorkerTask } from '../../src/client/handler.ts';
import { defined } from '../../src/core/assert.ts';
import type { Random } from '../../src/core/random.ts';
import { ScenarioError } from '../plan/line-reader.ts';
import { formatAction, formatStep } from '../plan/plan-text.ts';
import type { Action, Plan } from '../plan/plan.ts';
import { schedule } from '../world/steps.ts';
import type { World } from '../world/world.ts';
import type { Aim, Program } from './program.ts';
import { type AimedBlow, type Blow, type ProcessFault, readScript, type Script } from './script.ts';
import type { Story } from './story.ts';
import { Sweep } from './sweep.ts';

export interface FaultsParts {
  readonly world: World;
  readonly story: Story;
  /** The processes that faults may hit. */
  readonly programs: ReadonlyMap<string, Program>;
  /** Called with a line of the script that can't be carried out. */
  readonly onWrong: (error: Error) => void;
}

/** Drawn faults come in waves. Those of the nodes begin within `stormMs`, and the rest of a wave is calm. */
export const waveMs = 30_000;
const stormMs = 8000;
/**
 * A long fault outlasts the default lease and time to live, so that the cluster takes the task away. Early in a wave
 * it may last until `lateMs`, so that another worker finishes the task meanwhile.
 */
const [longMs, lateMs] = [11_000, 20_000];
const longFaults: readonly ProcessFault[] = ['pause', 'pause', 'disconnect'];
const shortFaults: readonly ProcessFault[] = ['kill', 'kill', 'kill', 'crash', 'disconnect'];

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
  readonly kind?: ProcessFault | undefined;
  /** True if it leaves one of the first wave's two faults to the sweep. All leave the long one to its pause. */
  readonly yields: boolean;
}

/**
 * Carries out a script of faults, and draws faults. Drawn ones are written down as lines of a script, which can be
 * shrunk and replayed. They are few enough that a correct worker finishes a short task within a wave, and within the
 * default number of attempts: in any `waveMs` at most two hit processes, and only one of them is long.
 */
export class Faults {
  /** The drawn faults that have begun. */
  readonly drawn: string[] = [];
  /** The aimed lines of the script that have not struck yet. */
  readonly #waiting = new Set<AimedBlow>();
  /** Those of them whose task was called since, in a process that faults can hit. */
  readonly #met = new Set<AimedBlow>();
  /** The other lines that have not struck yet. */
  readonly #due = new Map<Action | Blow, { readonly line: string; readonly mayCome: () => boolean }>();
  count = 0;
  readonly #parts: FaultsParts;
  /** Calls of handlers, by the id and by the type of their task. */
  readonly #calls = new Map<string, number>();
  /** For lines that are added during the run: the calls before them don't count. */
  readonly #callsBefore = new Map<AimedBlow, number>();
  #random: Random | undefined;
  #sweep: Sweep | undefined;
  /** The first task of a type is hit with the chance 3 / (4 * odds). */
  #odds = 1;
  #recent: readonly { readonly atMs: number; readonly isLong: boolean }[] = [];
  readonly #hit = new Set<string>();

  constructor(parts: FaultsParts) {
    this.#parts = parts;
  }

  /**
   * The lines of scripts that have had no effect so far, each with the likely reason.
   *
   * @param mayBeLate leaves out those that could still have come.
   */
  missed(mayBeLate: boolean): readonly string[] {
    return [
      ...[...this.#waiting]
        .filter((blow) => !mayBeLate || !this.#met.has(blow))
        .map(({ line }) => `'${line}' never happened: no worker or program made that call with such a task`),
      ...[...this.#due.values()]
        .filter(({ mayCome }) => !mayBeLate || !mayCome())
        .map(({ line }) => `'${line}' never happened: the test ended before, or the fault found nothing to hit`),
    ];
  }

  /** Adds the lines of a user. Their times count from now. */
  add({ plan, timed, aimed }: Script): void {
    const { world, story, programs, onWrong } = this.#parts;
    const fromMs = story.now();
    const due = (line: string, atMs: number) => ({ line, mayCome: () => story.now() < fromMs + atMs });
    // The steps of one line share their action.
    for (const step of plan.steps) if (!this.#due.has(step.action)) this.#due.set(step.action, due(formatStep(step), step.atMs));
    for (const blow of timed) this.#due.set(blow, due(blow.line, blow.atMs));
    this.#schedule(plan);
    for (const blow of timed)
      world.queue.after(blow.atMs * 1000, () => {
        const program = programs.get(blow.name);
        const known = [...programs.keys()].join(', ') || 'none';
        if (program === undefined) onWrong(new ScenarioError(`'${blow.line}' names no worker or program; there are: ${known}`));
        else this.#strike(program, blow);
      });
    for (const blow of aimed) {
      this.#waiting.add(blow);
      this.#callsBefore.set(blow, this.#calls.get(blow.task) ?? 0);
    }
  }

  /** Draws faults from now on. Each seed has its own mixture (swarm testing, Groce et al. 2012). */
  draw(random: Random, seed: number): void {
    this.#random = random;
    this.#sweep = new Sweep(seed);
    this.#odds = oneOf(random, [1, 1, 1, 4]);
    this.#wave(random);
  }

  aimsAt(program: Program, { id, type }: WorkerTask): readonly Aim[] {
    for (const name of new Set([id, type])) this.#calls.set(name, (this.#calls.get(name) ?? 0) + 1);
    if (this.#parts.programs.get(program.name) !== program) return [];
    const own = [...this.#waiting].filter(({ task }) => task === id || task === type);
    for (const blow of own) this.#met.add(blow);
    const isDue = (blow: AimedBlow): boolean => this.#calls.get(blow.task) === blow.call + (this.#callsBefore.get(blow) ?? 0);
    const { ends } = program;
    const aims = own.filter(isDue).map((blow): Aim => {
      this.#waiting.delete(blow);
      this.#due.set(blow, { line: blow.line, mayCome: () => program.ends === ends });
      const delayAt = (wait: number): number | undefined => (wait === blow.wait ? blow.afterMs : undefined);
      return { delayAt, delayAtEnd: () => blow.afterEndMs, strike: () => this.#strike(program, blow) };
    });
    const drawn = this.#random === undefined || this.#hit.has(id) ? undefined : this.#drawAim(this.#random, program, id, type);
    return drawn === undefined ? aims : [...aims, drawn];
  }

  #drawAim(random: Random, program: Program, id: string, type: string): Aim | undefined {
    const [call = 1, ofType = 1] = [this.#calls.get(id), this.#calls.get(type)];
    const sweep = ofType === 1 && this.#sweep?.pending !== undefined ? this.#sweep : undefined;
    // Ever rarer, so that the first task is hit as often as one of the hundredth to the two hundredth.
    const isDrawn = random.below(4 * this.#odds * ofType) <= 2;
    if (sweep === undefined && !isDrawn) return undefined;
    const chosen = oneOf(random, [1, 1, 2, 2, 3, 4 + random.below(4 << random.below(4)), Infinity, Infinity]);
    const [afterMs, afterEndMs] = [drawDelay(random), drawDelay(random)];
    const task = `${id}${call === 1 ? '' : ` call ${call}`}`;
    let during: Pick<Draw, 'when' | 'kind'> | undefined;
    const delayAt = (wait: number): number | undefined => {
      const fault = sweep === undefined ? (wait === chosen ? { afterMs, kind: undefined } : undefined) : sweep.onWait();
      if (fault !== undefined) during = { when: `during ${task} wait ${wait}${delayOf(fault.afterMs)}`, kind: fault.kind };
      return fault?.afterMs;
    };
    const strike = (hasEnded: boolean): void => {
      const moment = hasEnded ? { when: `after ${task}${delayOf(afterEndMs)}` } : during;
      if (moment !== undefined && this.#strikeDrawn(random, program, { ...moment, name: 'worker', yields: ofType === 1 }))
        this.#hit.add(id);
    };
    // `settle` waits for it, so a fault that can't strike would change the run without a line in its script.
    return { delayAt, delayAtEnd: () => (isDrawn && this.#hasRoom(program, ofType === 1) ? afterEndMs : undefined), strike };
  }

  #schedule(plan: Plan): void {
    const { world, story } = this.#parts;
    schedule(world, { ...plan, isExact: true }, ({ forMs, action, on }, outcome) => {
      if (outcome !== 'begun') return;
      this.#due.delete(action);
      this.count++;
      const length = forMs === 0 ? '' : ` for ${forMs / 1000} s`;
      story.tell('cluster', `fault${on === undefined ? '' : ', after its event'}: ${formatAction(action)}${length}`);
    });
  }

  #strike(program: Program, blow: Blow): void {
    if (program.life.isOver) return;
    this.#due.delete(blow);
    this.count++;
    program.strike(blow);
  }

  /** The fault of the sweep, while the first wave keeps room for it. */
  get #reserved(): Sweep['pending'] {
    return this.#parts.story.now() < waveMs ? this.#sweep?.pending : undefined;
  }

  #hasRoom({ life }: Program, yields: boolean): boolean {
    this.#recent = this.#recent.filter(({ atMs }) => this.#parts.story.now() - atMs < waveMs);
    return !life.isOver && this.#recent.length < (yields && this.#reserved !== undefined ? 1 : 2);
  }

  /** Returns false if processes have had enough faults for now. */
  #strikeDrawn(random: Random, program: Program, { when, name, kind: wanted, yields }: Draw): boolean {
    if (!this.#hasRoom(program, yields)) return false;
    const atMs = this.#parts.story.now();
    const mayBeLong = this.#reserved?.kind !== 'pause' && !this.#recent.some((each) => each.isLong);
    const isLong = mayBeLong && (wanted === undefined ? random.below(2) === 0 : wanted === 'pause');
    const kind = wanted ?? oneOf(random, isLong ? longFaults : shortFaults);
    const tenths = Math.ceil((isLong ? Math.max(1000, lateMs - longMs - (atMs % waveMs)) : 2000) / 100);
    const forMs = (isLong ? longMs : 100) + 100 * (wanted === 'pause' ? tenths - 1 : random.below(tenths));
    this.#recent = [...this.#recent, { atMs, isLong }];
    this.drawn.push(`${when} for ${forMs / 1000}s ${kind} ${name}`);
    this.#strike(program, { kind, forMs });
    return true;
  }

  #wave(random: Random): void {
    const { world, story, programs } = this.#parts;
    const at = (ms: number, job: (when: string) => void): void =>
      world.queue.after(ms * 1000, () => job(`at ${Math.round(story.now()) / 1000}s`));
    // As often within the first 20 ms as within the last 6 s: many tests do all their work at once.
    const soon = (): number => Math.round(stormMs ** (random.below(1000) / 1000));
    for (let left = random.below(4), atMs = soon(); left > 0 && atMs < stormMs; left--) {
      const forMs = 200 + 100 * random.below(29);
      const fault = `for ${forMs / 1000}s ${drawNodeFault(random, world.size)}`;
      at(atMs, (when) => {
        this.drawn.push(`${when} ${fault}`);
        this.#schedule(readScript([fault], world.size).plan);
      });
      atMs += forMs + soon();
    }
    if (random.below(4) === 0)
      at(soon(), (when) => {
        const program = programs.size === 0 ? undefined : oneOf(random, [...programs.values()]);
        // A kill would spoil the sweep: it ends a handler before its wait, or during its pause.
        const isSweeping = this.#reserved !== undefined && story.running.size > 0;
        if (program === undefined || program.life.isHalted || isSweeping) return;
        this.#strikeDrawn(random, program, { when, name: program.name, yields: true });
      });
    at(waveMs, () => this.#wave(random));
  }
}

function drawNodeFault(random: Random, nodes: number): string {
  const one = random.below(2) === 0 ? 'leader' : `n${1 + random.below(nodes)}`;
  const alone = ['crash all', `pause ${one}`, `slow ${one} ${50 + 10 * random.below(30)}ms`];
  const together = [`crash ${one}`, `kill ${one}`, `split ${one} | others`, `cut ${one} > others`, 'shatter'];
  return oneOf(random, nodes < 3 ? alone : [...alone, ...together]);
}

const oneOf = <T>(random: Random, items: readonly T[]): T => defined(items[random.below(items.length)], 'there is a choice');
