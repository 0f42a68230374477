import type { WorkerTask } from '../../src/client/worker/handler.ts';
import type { Random } from '../../src/core/random.ts';
import { ScenarioError } from '../plan/line-reader.ts';
import { formatStep } from '../plan/plan-text.ts';
import type { Action } from '../plan/plan.ts';
import { DrawnFaults } from './drawn-faults.ts';
import type { Aim, Program } from './program.ts';
import type { HandlerFault, ProcessFault, Script, StepFault, StepMoment } from './script.ts';
import { type FaultsParts, FaultInjector } from './fault-injector.ts';

interface ScriptParts extends FaultsParts {
  /** Called with a line of the script that can't be carried out. */
  readonly onWrong: (error: Error) => void;
}

/** The faults of a run: those that its scripts name, and drawn ones after `draw`. */
export class Faults {
  /** The aimed lines of the script that have not struck yet. */
  readonly #waiting = new Set<HandlerFault>();
  /** Those of them whose task was called since, in a process that faults can hit. */
  readonly #met = new Set<HandlerFault>();
  /** The other lines that have not struck yet. */
  readonly #due = new Map<Action | ProcessFault, { readonly line: string; readonly mayCome: () => boolean }>();
  readonly #parts: ScriptParts;
  readonly #injector: FaultInjector;
  /** Calls of handlers, by the id and by the type of their task. */
  readonly #calls = new Map<string, number>();
  /** For lines that are added during the run: the calls before them don't count. */
  readonly #callsBefore = new Map<HandlerFault, number>();
  /** How often each moment of a step was reached, and the count that each line for a step waits for. */
  readonly #moments = new Map<string, number>();
  readonly #atSteps = new Map<StepFault, number>();
  #drawn: DrawnFaults | undefined;

  constructor(parts: ScriptParts) {
    this.#parts = parts;
    this.#injector = new FaultInjector(parts);
  }

  get count(): number {
    return this.#injector.count;
  }

  get drawn(): readonly string[] {
    return this.#drawn?.lines ?? [];
  }

  /**
   * The lines of scripts that have had no effect so far, each with the likely reason.
   *
   * @param mayBeLate leaves out those that could still have come.
   */
  missed(mayBeLate: boolean): readonly string[] {
    return [
      ...[...this.#waiting]
        .filter((fault) => !mayBeLate || !this.#met.has(fault))
        .map(({ line }) => `'${line}' never happened: no worker or program made that call with such a task`),
      ...[...this.#atSteps.keys()]
        .filter(({ when }) => !mayBeLate || !this.#moments.has(when))
        .map(({ line }) => `'${line}' never happened: no worker or program came to that step so often`),
      ...[...this.#due.values()]
        .filter(({ mayCome }) => !mayBeLate || !mayCome())
        .map(({ line }) => `'${line}' never happened: the test ended before, or the fault found nothing to hit`),
    ];
  }

  /** Adds the lines of a user. Their times count from now. */
  add({ plan, timed, aimed, atSteps }: Script): void {
    const { world, story, programs, onWrong } = this.#parts;
    const fromMs = story.now();
    const due = (line: string, atMs: number) => ({ line, mayCome: () => story.now() < fromMs + atMs });
    // The steps of one line share their action.
    for (const step of plan.steps) if (!this.#due.has(step.action)) this.#due.set(step.action, due(formatStep(step), step.atMs));
    for (const fault of timed) this.#due.set(fault, due(fault.line, fault.atMs));
    this.#injector.schedule(plan, (action) => this.#due.delete(action));
    for (const fault of timed)
      world.queue.after(fault.atMs * 1000, () => {
        const program = programs.get(fault.name);
        const known = [...programs.keys()].join(', ') || 'none';
        if (program === undefined) onWrong(new ScenarioError(`'${fault.line}' names no worker or program; there are: ${known}`));
        else this.#inject(program, fault);
      });
    for (const fault of atSteps) this.#atSteps.set(fault, fault.call + (this.#moments.get(fault.when) ?? 0));
    for (const fault of aimed) {
      this.#waiting.add(fault);
      this.#callsBefore.set(fault, this.#calls.get(fault.task) ?? 0);
    }
  }

  /** Draws faults from now on. */
  draw(random: Random, seed: number): void {
    this.#drawn = new DrawnFaults(this.#parts, this.#injector, random, seed);
  }

  aimsAt(program: Program, { id, type }: WorkerTask): readonly Aim[] {
    for (const name of new Set([id, type])) this.#calls.set(name, (this.#calls.get(name) ?? 0) + 1);
    if (this.#parts.programs.get(program.name) !== program) return [];
    const own = [...this.#waiting].filter(({ task }) => task === id || task === type);
    for (const fault of own) this.#met.add(fault);
    const isDue = (fault: HandlerFault): boolean => this.#calls.get(fault.task) === fault.call + (this.#callsBefore.get(fault) ?? 0);
    const { ends } = program;
    const aims = own.filter(isDue).map((fault): Aim => {
      this.#waiting.delete(fault);
      this.#due.set(fault, { line: fault.line, mayCome: () => program.ends === ends });
      const delayAt = (wait: number): number | undefined => (wait === fault.wait ? fault.afterMs : undefined);
      return { delayAt, delayAtEnd: () => fault.afterEndMs, inject: () => this.#inject(program, fault) };
    });
    const drawn = this.#drawn?.aimAt(program, id, this.#calls.get(id) ?? 1, this.#calls.get(type) ?? 1);
    return drawn === undefined ? aims : [...aims, drawn];
  }

  onStep(program: Program, { type }: WorkerTask, moment: StepMoment, step: string): void {
    if (this.#parts.programs.get(program.name) !== program) return;
    const when = `${moment} step ${step}`;
    const call = (this.#moments.get(when) ?? 0) + 1;
    this.#moments.set(when, call);
    for (const [fault, due] of this.#atSteps)
      if (fault.when === when && due === call && this.#atSteps.delete(fault)) this.#inject(program, fault);
    this.#drawn?.onStep(program, moment, `${type} ${step}`, call === 1 ? when : `${when} call ${call}`);
  }

  #inject(program: Program, fault: ProcessFault): void {
    if (program.life.isOver) return;
    this.#due.delete(fault);
    this.#injector.inject(program, fault);
  }
}
