import * as z from 'zod';

export const cellsAnswer = z.object({
  number: z.int().describe('the cell of this node'),
  of: z.int(),
  endpoints: z.array(z.array(z.string())).describe('the URLs of the voters of each cell'),
});
