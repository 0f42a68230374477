import { defined } from '../../../src/core/assert.ts';
import { hold } from '../../violation.ts';
import { type Operation, operationsOf, type Program, run, valueOf } from './program.ts';

/** The end of an operation, as far as the world outside the program has decided it. */
export interface End {
  readonly name: string;
  /** The state of a call's child, the value of a signal, or the outcome of a vote. Empty for other operations. */
  readonly outcome: string;
}

/** The result of a planner's task. */
export interface JobResult {
  readonly value: string;
  /** In the order in which the last run got them. */
  readonly ends: readonly End[];
}

const invariant = 'durable-equals-plain';

/**
 * One drawn program that runs as a task, and all that its handlers and its user have done.
 *
 * - `races-keep-their-winners`: an operation gets the same input, and has the same outcome, in every run.
 * - `one-child-per-call`: all attempts of a call's child belong to one task, also if its id is used again.
 * - `one-vote-per-question`: every run gets the certificate of the same vote.
 * - `durable-equals-plain`: plain promises that end in the order of the last run give the task's result.
 */
export class Job {
  readonly id: string;
  readonly program: Program;
  readonly operations: ReadonlyMap<string, Operation>;
  /** The values of the signals that were sent, by the signal's name. */
  readonly signals = new Map<string, string[]>();
  /** The calls whose children the user has tried to cancel, and to retry. */
  readonly cancelled = new Set<string>();
  readonly retried = new Set<string>();
  /** The first value of each fact that must never change. */
  readonly #facts = new Map<string, string>();

  constructor(id: string, program: Program) {
    this.id = id;
    this.program = program;
    this.operations = new Map(operationsOf(program).map((operation) => [operation.name, operation]));
  }

  onBegun({ name }: Operation, input: string): void {
    this.#holdSame('races-keep-their-winners', `the input of ${name}`, input);
  }

  onEnded({ name, outcome }: End): void {
    this.#holdSame('races-keep-their-winners', `the outcome of ${name}`, outcome);
  }

  /** @param birth is saved by the child's first step, and so differs between two tasks with one id. */
  onChild(call: string, id: string, birth: string): void {
    this.#holdSame('one-child-per-call', `the child of ${call}`, `${id} ${birth}`);
  }

  onVote({ name }: Operation, id: string): void {
    this.#holdSame('one-vote-per-question', `the vote of ${name}`, id);
  }

  /** Runs the program as plain promises, and compares. @param nextTurn resolves once all reactions have run. */
  async judge({ value, ends }: JobResult, nextTurn: () => Promise<void>): Promise<void> {
    const open = new Map<string, (outcome: string) => void>();
    let plainValue: string | undefined;
    const begin = (operation: Operation, input: string): Promise<string> =>
      new Promise<string>((resolve) => open.set(operation.name, resolve)).then((outcome) => plainValueOf(operation, input, outcome));
    void run(this.program, begin).then((result) => (plainValue = result));
    for (const end of ends) {
      const resolve = open.get(end.name);
      hold(resolve !== undefined, invariant, () => `${end.name} of ${this.id} has ended, and plain promises have not begun it`);
      hold(this.#isPossible(end, ends), invariant, () => `${end.name} of ${this.id} can't end with ${end.outcome}`);
      resolve(end.outcome);
      await nextTurn();
    }
    hold(value === plainValue, invariant, () => `${this.id} returns ${value}, and plain promises return ${plainValue}`);
  }

  #isPossible({ name, outcome }: End, all: readonly End[]): boolean {
    const operation = defined(this.operations.get(name), 'an operation that has begun is part of the program');
    switch (operation.kind) {
      case 'call':
        // Only the first end of a child counts, although a retry lets it succeed.
        return outcome === (operation.fails ? 'dead' : 'succeeded') || (outcome === 'cancelled' && this.cancelled.has(name));
      case 'signal':
        return this.signals.get(operation.signal)?.includes(outcome) === true && all.filter((end) => end.outcome === outcome).length === 1;
      case 'vote':
        // Faults may keep the members from their ballots until the time is up.
        return outcome === (operation.isApproved ? 'approve' : 'reject') || outcome === 'expired';
      case 'step':
      case 'sleep':
        return outcome === '';
    }
  }

  #holdSame(name: string, fact: string, value: string): void {
    const first = this.#facts.getOrInsert(fact, value);
    hold(first === value, name, () => `${fact} in ${this.id} was ${first}, and is now ${value}`);
  }
}

/** The error of a call whose child has not succeeded. */
export const failureOf = ({ name }: Operation, state: string): Error => new Error(`${name} is ${state}`);

function plainValueOf(operation: Operation, input: string, outcome: string): string {
  switch (operation.kind) {
    case 'call':
      if (outcome !== 'succeeded') throw failureOf(operation, outcome);
      return valueOf(operation, input);
    case 'step':
      return valueOf(operation, input);
    case 'signal':
    case 'vote':
      return `${valueOf(operation, input)} ${outcome}`;
    case 'sleep':
      return `${input} ${operation.name}`;
  }
}
