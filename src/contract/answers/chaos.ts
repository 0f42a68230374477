import * as z from 'zod';

export const endedFaultsAnswer = z.object({ ended: z.int() });
