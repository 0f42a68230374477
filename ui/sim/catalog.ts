/** Set by tools/build/bundle-sim.ts. */
declare const builtCatalog: readonly { readonly name: string; readonly title: string; readonly isFirst: boolean; readonly text?: string }[];

/** The scenarios of `quorate sim list --all`, in its order. One that is drawn from the seed has no text. */
export const catalog = builtCatalog;
