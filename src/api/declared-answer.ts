// Types that bind a route's handler to the schemas of its `answers`. They cost nothing at run time.

import type * as z from 'zod';
import type { ViewOf } from '../contract/view.ts';

/** Keyed by status: the schema of the JSON, or the media type of another format. */
export type Answers = Readonly<Record<number, z.ZodType | string>>;

/** JSON that is already encoded, as text or bytes. `encodes` exists only as a type. */
export type Encoded<T> = (string | Buffer) & { readonly encodes: T };

/** The pairs of status and body that the answers allow. */
export type StatusAndBody<A extends Answers> = {
  [Status in keyof A]: (Status extends 200 ? { readonly status?: 200 } : { readonly status: Status }) & {
    readonly body: ViewOf<A[Status]> | Encoded<ViewOf<A[Status]>>;
  };
}[keyof A];

type NamesOf<T> = T extends object ? keyof T : never;
type FieldOf<T, Name> = T extends object ? (Name extends keyof T ? T[Name] : never) : never;
type ItemOf<T> = T extends readonly (infer Item)[] ? Item : never;

/** The paths of the fields that are sent and that the schema lacks. The compiler itself overlooks them in a result. */
export type UndeclaredFields<Sent, Declared, Path extends string = 'body'> = unknown extends Declared
  ? never
  : Sent extends { readonly encodes: infer Decoded }
    ? UndeclaredFields<Decoded, Declared, Path>
    : Sent extends string | number | boolean | null | undefined
      ? never
      : Sent extends readonly (infer Item)[]
        ? UndeclaredFields<Item, ItemOf<Declared>, Path>
        : {
            [Name in keyof Sent & string]: [Sent[Name]] extends [undefined]
              ? never
              : Name extends NamesOf<Declared>
                ? UndeclaredFields<Sent[Name], FieldOf<Declared, Name>, `${Path}.${Name}`>
                : `${Path}.${Name}`;
          }[keyof Sent & string];
