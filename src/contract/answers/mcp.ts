import * as z from 'zod';

export const mcpAnswer = z
  .looseObject({ jsonrpc: z.literal('2.0') })
  .describe('A response of JSON-RPC. If notifications precede it, all come as server-sent events');

export const mcpAnswers = { 200: mcpAnswer, 202: 'text/plain', 400: mcpAnswer, 404: mcpAnswer };
