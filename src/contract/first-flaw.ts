import type * as z from 'zod';

/** Ends the check at the first flaw. Describing the hundred thousand that fit into a body would stall the node. */
export const untilFirstFlaw: z.core.ParseContextInternal<z.core.$ZodIssue> = { abortEarly: true, async: false };
