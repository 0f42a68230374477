import * as z from 'zod';
import { digestLength, maxKeyLength } from '../../state/bounds.ts';
import { requestParts } from '../request-parts.ts';

const { name, pathTag, message, index } = requestParts;

export const deltaBody = z.strictObject({ fence: index, seq: index, data: message });

export const groupParams = z.strictObject({ name: pathTag });
export const moveBody = z.strictObject({ to: name, fence: index.optional().describe('moves the seat only if it still has this fence') });

export const checkpointBody = z.strictObject({
  fence: index,
  seq: index,
  digest: z.string().max(digestLength),
  ref: z.string().max(maxKeyLength),
});
