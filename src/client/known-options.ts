import { failure, QuorateError } from '../core/errors.ts';
import { isObject } from '../core/object-of.ts';

// Programs without types may pass any option. An ignored one could be a limit or a gate, so an unknown one is refused.

/** The names of all options of a type. The compiler finds a missing one. */
export type Names<Options> = { readonly [Name in keyof NonNullable<Options>]-?: true };

/** Says what is wrong if `given` has an option that `what` doesn't know. */
export function flawOfOptions<Options>(what: string, given: Options, known: NoInfer<Names<Options>>): string | undefined {
  if (given === undefined || given === null) return undefined;
  if (!isObject(given) || Symbol.iterator in given)
    return `the options of ${what} must be a plain object; known are ${Object.keys(known).join(', ')}`;
  for (const name of Object.keys(given))
    if (!Object.hasOwn(known, name) && given[name] !== undefined)
      return `unknown option ${name} of ${what}; known are ${Object.keys(known).join(', ')}`;
  return undefined;
}

/** @throws QuorateError for an option that `what` doesn't know. */
export function checkOptions<Options>(what: string, given: Options, known: NoInfer<Names<Options>>): void {
  const flaw = flawOfOptions(what, given, known);
  if (flaw !== undefined) throw new QuorateError(failure('invalid_argument', flaw));
}

type Arguments<Method> = Method extends (...given: infer Given) => unknown ? Required<Given> : never;

/** The position of a method's last argument, and the names of the options in it. */
type LastArgument<Method> =
  Arguments<Method> extends readonly [...infer Before, infer Last] ? readonly [Before['length'], Names<Last>] : never;

type Argument = readonly [position: number, names: Names<Record<string, unknown>>];

type OptionsOf<Method> = Method extends (...given: never) => AsyncIterable<unknown>
  ? { readonly iterator: LastArgument<Method> }
  : LastArgument<Method> | readonly [LastArgument<Method>, ...Argument[]];

/**
 * For each method of a noun: its options, or those of several arguments. `unchecked` is for a method that has no
 * options, or that checks them itself.
 */
export type KnownOptions<Calls> = { readonly [Method in keyof Calls]: OptionsOf<Calls[Method]> | 'unchecked' };

type Known = Argument | readonly Argument[] | { readonly iterator: Argument };
type Call = (...given: unknown[]) => unknown;

/** Makes each method of a noun refuse the options that it doesn't know. */
export function withKnownOptions<Calls extends object>(noun: string, calls: Calls, table: NoInfer<KnownOptions<Calls>>): Calls {
  const methods = Object.entries(calls).map(([name, method]) => {
    const known: Known | 'unchecked' = Reflect.get(table, name);
    return [name, known === 'unchecked' ? method : checking(`${noun}.${name}`, method, known)];
  });
  return { ...calls, ...Object.fromEntries(methods) };
}

/** A method that returns an iterator throws. Any other one rejects. */
function checking(what: string, method: Call, known: Known): Call {
  if ('iterator' in known) {
    const [position, names] = known.iterator;
    return (...given) => {
      checkOptions<unknown>(what, given[position], names);
      return method(...given);
    };
  }
  const checked = isOne(known) ? [known] : known;
  return (...given) => {
    for (const [position, names] of checked) {
      const flaw = flawOfOptions<unknown>(what, given[position], names);
      if (flaw !== undefined) return Promise.reject(new QuorateError(failure('invalid_argument', flaw)));
    }
    return method(...given);
  };
}

const isOne = (known: Argument | readonly Argument[]): known is Argument => typeof known[0] === 'number';
