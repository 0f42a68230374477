import { type StepKind, stepKindOf } from '../../core/steps.ts';
import type { LoadedStep, LoadedSteps } from '../calls/steps.ts';

/** A step with its place in the logbook. */
export type PlacedStep = Pick<LoadedStep, 'value' | 'error'> & { readonly position: number };

/**
 * One run's copy of its task's logbook: a leading part of the saved steps, and the waits that are open after that.
 * While a wait is open, the cluster adds steps by itself, so only a read tells their positions.
 */
export class LogbookCopy {
  readonly #positions = new Map<string, number>();
  /** The steps that were read from the cluster. */
  readonly #read = new Map<string, LoadedStep & PlacedStep>();
  readonly #open = new Map<string, StepKind>();
  #hasFailedStep = false;

  constructor({ items, waits = [] }: LoadedSteps) {
    for (const { name, kind } of waits) this.noteOpen(name, stepKindOf(kind));
    this.add(items);
  }

  /** The number of saved steps. */
  get size(): number {
    return this.#positions.size;
  }

  get openWaits(): ReadonlyMap<string, StepKind> {
    return this.#open;
  }

  get hasFailedStep(): boolean {
    return this.#hasFailedStep;
  }

  stepNamed(name: string): (LoadedStep & PlacedStep) | undefined {
    return this.#read.get(name);
  }

  noteOpen(name: string, kind: StepKind): void {
    this.#open.set(name, kind);
  }

  noteFailedStep(): void {
    this.#hasFailedStep = true;
  }

  /** Takes steps that were read from a position up to `size` on. */
  add(steps: readonly LoadedStep[]): void {
    for (const step of steps) {
      this.#read.set(step.name, { ...step, position: this.place(step.name) });
      this.#open.delete(step.name);
      this.#hasFailedStep ||= typeof step.error === 'string';
    }
  }

  /** The position of a saved step. One that is not known yet is the next. */
  place(name: string): number {
    const position = this.#positions.get(name) ?? this.size;
    this.#positions.set(name, position);
    return position;
  }
}
