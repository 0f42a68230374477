import { isObject } from '../core/object-of.ts';
import { warnOnce } from './warnings.ts';

// Programs without types may pass any option. One that a function doesn't know is ignored with a warning, and not
// refused, because programs of earlier releases must keep working.

/** The names of all options of a type. The compiler finds a missing one. */
export type Names<Options> = { readonly [Name in keyof NonNullable<Options>]-?: true };

/** Warns of each option that `what` ignores, and returns the options. */
export function warnOfUnknown<Options>(what: string, given: Options, known: NoInfer<Names<Options>>): Options {
  if (!isObject(given)) return given;
  for (const name of Object.keys(given))
    if (!Object.hasOwn(known, name) && given[name] !== undefined)
      warnOnce(`quorate ignores the option ${name} of ${what}; known are ${Object.keys(known).join(', ')}`);
  return given;
}

type Arguments<Method> = Method extends (...given: infer Given) => unknown ? Required<Given> : never;

/** The position of a method's last argument, and the names of the options in it. */
type LastArgument<Method> =
  Arguments<Method> extends readonly [...infer Before, infer Last] ? readonly [Before['length'], Names<Last>] : never;

/**
 * For each method of a noun: its options, or those of several arguments. `unchecked` is for a method that has no
 * options, or that checks them itself.
 */
export type KnownOptions<Calls> = {
  readonly [Method in keyof Calls]: LastArgument<Calls[Method]> | readonly [LastArgument<Calls[Method]>, ...Argument[]] | 'unchecked';
};

type Argument = readonly [position: number, names: Names<Record<string, unknown>>];

/** Makes each method of a noun warn of the options that it doesn't know. */
export function withWarnings<Calls extends object>(noun: string, calls: Calls, table: NoInfer<KnownOptions<Calls>>): Calls {
  const methods = Object.entries(calls).map(([name, method]) => {
    const known: Argument | readonly Argument[] | 'unchecked' = Reflect.get(table, name);
    if (known === 'unchecked') return [name, method];
    const [what, checked] = [`${noun}.${name}`, isOne(known) ? [known] : known];
    return [
      name,
      (...given: unknown[]): unknown => {
        for (const [position, names] of checked) warnOfUnknown<unknown>(what, given[position], names);
        return method(...given);
      },
    ];
  });
  return { ...calls, ...Object.fromEntries(methods) };
}

const isOne = (known: Argument | readonly Argument[]): known is Argument => typeof known[0] === 'number';
