// The entry point of the package `quorate/testing` (docs/guide/testing.md). Importing it changes nothing global.

export { SimulationFailure } from './failure.ts';
export { simulate } from './simulate.ts';
export type * from './types.ts';
