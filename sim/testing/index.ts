// The entry point of the package `quorate/testing` (docs/testing.md). Importing it changes nothing global.

export { SimulationFailure } from './failure.ts';
export { simulate } from './simulate.ts';
export type * from './types.ts';
