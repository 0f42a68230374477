/** Set by tools/build/bundle-sim.ts. */
declare const builtCatalog: readonly { readonly name: string; readonly title: string; readonly text?: string }[];

/** The scenarios of `quorate sim list`. One that is drawn from the seed has no text. */
export const catalog = builtCatalog;
