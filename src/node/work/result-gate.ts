import { type Answer, type Failure, failure } from '../../core/errors.ts';
import { type Command, type CommandOf, commandsIn, firstIn } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';
import { instructionsOf } from '../../tasks/instructions.ts';
import { indexOfFence, isHeld } from '../../tasks/task.ts';

/** A result and the schema of its task, both as JSON text. */
export interface ResultToCheck {
  readonly schema: string;
  readonly result: string;
}

export type OnVerdict = (refusal: Failure | undefined) => void;

export const refusalOfMisfit = (flaw: string | undefined): Failure | undefined =>
  flaw === undefined ? undefined : failure('invalid_argument', flaw, { path: 'result', in: 'schema' });

/** Answers with `refusalOfMisfit`, or says why there is no check. It may answer before it returns. */
export type ResultChecker = (question: ResultToCheck, done: OnVerdict) => void;

interface GateParts {
  readonly state: () => ClusterState;
  /** Answers when this node has applied all that was committed. */
  readonly catchUp: (done: (answer: Answer<unknown>) => void) => void;
  readonly check: ResultChecker;
}

type Completion = CommandOf<'CompleteTask'>;

/**
 * Keeps a result out of the log unless it fits the schema of its task. All APIs submit through it, so no worker has
 * to check its own results. `apply` never runs a schema, because a slow one would stall all nodes.
 */
export class ResultGate {
  readonly #parts: GateParts;

  constructor(parts: GateParts) {
    this.#parts = parts;
  }

  /** Calls `done` once. For a command without a result to check, it does so before it returns. */
  admit(command: Command, done: OnVerdict): void {
    if (firstIn(command).op !== 'CompleteTask') return done(undefined);
    const completions = commandsIn(command).filter((each) => each.op === 'CompleteTask');
    const { index } = this.#parts.state();
    if (completions.every(({ fence }) => indexOfFence(fence) <= index)) return this.#checkAll(completions, done);
    // This node has yet to apply the assignment, and may not know the task.
    return this.#parts.catchUp((answer) => (answer.ok ? this.#checkAll(completions, done) : done(answer.failure)));
  }

  /** One misfit refuses a whole batch, whose client then sends its results singly. */
  #checkAll(completions: readonly Completion[], done: OnVerdict): void {
    const questions = completions.map((completion) => this.#questionOf(completion)).filter((question) => question !== undefined);
    let open = questions.length;
    let refusal: Failure | undefined;
    if (open === 0) done(undefined);
    for (const question of questions)
      this.#parts.check(question, (why) => {
        refusal ??= why;
        if (--open === 0) done(refusal);
      });
  }

  /** Undefined also for a late or repeated result, which `apply` answers. */
  #questionOf({ task: id, fence, result }: Completion): ResultToCheck | undefined {
    const state = this.#parts.state();
    const task = state.tasks.record(id);
    if (task?.fence !== fence || !isHeld(task.state)) return undefined;
    const schema = instructionsOf(state, task)?.answerSchema;
    return schema === undefined ? undefined : { schema, result };
  }
}
