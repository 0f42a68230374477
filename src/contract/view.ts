import type * as z from 'zod';

/** The values that become a `T` as JSON: arrays may be read-only, and an optional field may be undefined. */
type Sendable<T> = unknown extends T
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Sendable<Item>[]
    : T extends object
      ? { readonly [Name in keyof T]: Sendable<T[Name]> }
      : T;

/** The body that a schema of the contract describes. It is the return type of a view. */
export type ViewOf<Schema> = Schema extends z.ZodType ? Sendable<z.output<Schema>> : unknown;

/** One of the `items` of such a body. */
export type Listed<Schema> = ViewOf<Schema> extends { readonly items: readonly (infer Item)[] } ? Item : never;
