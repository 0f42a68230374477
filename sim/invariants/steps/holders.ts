import { defined } from '../../../src/core/assert.ts';
import { hold } from '../../violation.ts';
import type { StepState } from '../../model/step-model.ts';

/** A task as it was assigned. */
interface Assignment extends Pick<StepState, 'steps' | 'rewinds'> {
  readonly stepState: StepState;
}

const name = 'holders-read-all-steps';

/**
 * A holder reads every step that was acknowledged before its assignment, at any node, and runs none of them again. All
 * runs of a step have one key, which no other step has (docs/guide/steps.md).
 */
export class Holders {
  readonly #byFence = new Map<number, Assignment>();
  readonly #keys = new Map<StepState, Map<string, string>>();
  readonly #usedKeys = new Set<string>();

  onAssigned(stepState: StepState): void {
    this.#byFence.set(stepState.last.fence, { stepState, steps: stepState.steps, rewinds: stepState.rewinds });
  }

  /** A node has answered with the names of the steps, or with undefined for a stale fence. */
  onRead(fence: number, names: readonly string[] | undefined): void {
    const { stepState, steps } = this.#assignmentOf(fence);
    const isRight = names === undefined ? !stepState.isHeldUnder(fence) : steps.every((step, at) => names[at] === step.name);
    hold(isRight, name, () => `the holder of ${stepState.id} reads ${names?.length ?? 'none'} of its ${steps.length} steps`);
  }

  /** A worker calls the function of a step. */
  onRun(fence: number, step: string, key: string): void {
    const { stepState, steps, rewinds } = this.#assignmentOf(fence);
    hold(!steps.some((saved) => saved.name === step), name, () => `the saved step ${step} of ${stepState.id} runs again`);
    const keys = this.#keys.get(stepState) ?? new Map<string, string>();
    const earlier = keys.get(`${rewinds} ${step}`);
    const isOwn = earlier === undefined ? !this.#usedKeys.has(key) : earlier === key;
    hold(isOwn, 'one-key-per-step', () => `step ${step} of ${stepState.id} has the key ${key} after ${earlier ?? 'another step'}`);
    this.#keys.set(stepState, keys.set(`${rewinds} ${step}`, key));
    this.#usedKeys.add(key);
  }

  /** A worker begins an attempt of a step that has several. */
  onAttempt(fence: number, step: string, attempt: number): void {
    const { stepState } = this.#assignmentOf(fence);
    const due = (stepState.failures.get(step) ?? 0) + 1;
    if (stepState.isHeldUnder(fence))
      hold(attempt === due, 'step-attempts-are-kept', () => `step ${step} of ${stepState.id} begins attempt ${attempt}, and not ${due}`);
  }

  #assignmentOf(fence: number): Assignment {
    return defined(this.#byFence.get(fence), "a holder's fence is in the log");
  }
}
