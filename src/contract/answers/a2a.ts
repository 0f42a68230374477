import * as z from 'zod';

export const rpcId = z.union([z.string().max(256), z.number()]);

export const rpcAnswer = z.object({
  jsonrpc: z.literal('2.0'),
  id: rpcId.nullable(),
  result: z.unknown().optional(),
  error: z.looseObject({ code: z.int(), message: z.string() }).optional(),
});
export const cardAnswer = z.looseObject({ name: z.string(), skills: z.array(z.looseObject({ id: z.string() })) });
