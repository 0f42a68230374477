import * as z from 'zod';

/**
 * The address of a node's client port. Its length is checked first, because parsing a long name of a host takes
 * seconds. `abort` also lets `untilFirstFlaw` end a list there.
 */
export const httpUrl = z
  .string()
  .max(1024, { abort: true })
  .check(z.url({ protocol: /^https?$/, abort: true }));
