import { configureGlobal } from 'fast-check';

/** The first seed of simulations and property tests. It is fixed, so that only a change can make a test fail. */
export const firstSeed = Number(process.env['SEED'] ?? 1);

// Every suite loads this file before its tests.
configureGlobal({ seed: firstSeed });
