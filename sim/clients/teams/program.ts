import { dayMs } from '../../../src/core/time.ts';

/** One thing that a program awaits. Its name is unique within the program. */
export type Operation =
  | { readonly kind: 'step' | 'sleep'; readonly name: string; readonly ms: number }
  | { readonly kind: 'call'; readonly name: string; readonly ms: number; readonly fails: boolean }
  | { readonly kind: 'signal'; readonly name: string; readonly signal: string }
  | { readonly kind: 'vote'; readonly name: string; readonly isApproved: boolean };

const combinators = ['sequence', 'sequence', 'all', 'allSettled', 'race', 'race', 'any'] as const;

/** A small program of promises. In a `sequence`, each part gets the value of the part before it as its input. */
export type Program = Operation | { readonly kind: (typeof combinators)[number]; readonly parts: readonly Program[] };

/** Begins an operation. The value of a step or a call depends on its input, so it shows which way the program took. */
export type Begin = (operation: Operation, input: string) => Promise<string>;

export const valueOf = ({ name }: Operation, input: string): string => `${name}(${input})`;

const maxDepth = 2;

export function drawProgram(below: (bound: number) => number, hasVotes: boolean): Program {
  let operations = 0;
  const newName = (): string => `op${++operations}`;
  const drawOperation = (): Operation => {
    const name = newName();
    const choice = below(hasVotes ? 12 : 11);
    if (choice < 3) return { kind: 'step', name, ms: below(200) };
    if (choice < 7) return { kind: 'call', name, ms: below(300), fails: below(4) === 0 };
    if (choice < 9) return { kind: 'sleep', name, ms: below(400) };
    if (choice < 11) return { kind: 'signal', name, signal: below(2) === 0 ? 'left' : 'right' };
    return { kind: 'vote', name, isApproved: below(3) > 0 };
  };
  const draw = (depth: number): Program => {
    if (below(maxDepth) < depth) return drawOperation();
    const kind = combinators[below(combinators.length)] ?? 'all';
    const parts = Array.from({ length: 2 + below(2) }, () => draw(depth + 1));
    // This loser outlasts the run, so a task that waits for it is stuck.
    if (kind === 'race' && below(3) === 0) parts.push({ kind: 'sleep', name: newName(), ms: dayMs });
    return { kind, parts };
  };
  // The sequence lets later runs replay the races of earlier ones, and its last step saves the way that they took.
  return { kind: 'sequence', parts: [draw(0), draw(1), { kind: 'step', name: newName(), ms: 0 }] };
}

export const operationsOf = (program: Program): readonly Operation[] =>
  'parts' in program ? program.parts.flatMap(operationsOf) : [program];

const textOfError = (error: unknown): string => {
  if (error instanceof AggregateError) return `none of ${error.errors.map(textOfError).join()}`;
  return `error ${error instanceof Error ? error.message : String(error)}`;
};

/** Runs the program with the language's own combinators. The plain and the durable run differ only in `begin`. */
export const run = (program: Program, begin: Begin): Promise<string> => evaluate(program, '', begin).catch(textOfError);

async function evaluate(program: Program, input: string, begin: Begin): Promise<string> {
  if (!('parts' in program)) return await begin(program, input);
  const beginAll = (): readonly Promise<string>[] => program.parts.map((part) => evaluate(part, input, begin));
  switch (program.kind) {
    case 'sequence': {
      let value = input;
      for (const part of program.parts) value = await evaluate(part, value, begin);
      return value;
    }
    case 'all':
      return (await Promise.all(beginAll())).join();
    case 'allSettled': {
      const outcomes = await Promise.allSettled(beginAll());
      return outcomes.map((outcome) => (outcome.status === 'fulfilled' ? outcome.value : textOfError(outcome.reason))).join();
    }
    case 'race':
      return await Promise.race(beginAll());
    case 'any':
      return await Promise.any(beginAll());
  }
}
