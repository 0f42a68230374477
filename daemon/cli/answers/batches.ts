import type * as z from 'zod';
import { batchAnswer } from '../../../src/contract/answers/batches.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import type { Session } from '../session.ts';

export const batchSchema = lenient(batchAnswer);
export type BatchAnswer = z.infer<typeof batchSchema>;

export const batchPath = (id: string, rest = ''): string => `/v1/batches/${encodeURIComponent(id)}${rest}`;

export const readBatch = async (id: string, { http, settings: { consistency } }: Session): Promise<BatchAnswer> =>
  batchSchema.parse(await http.persistent('GET', batchPath(id), { query: { consistency } }));
