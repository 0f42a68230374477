import * as z from 'zod';
import { namePattern } from '../../core/ids.ts';
import { fileNameRule } from '../../state/file-rules.ts';
import { readQuery } from './general.ts';
import { taskParams } from './tasks.ts';

const whole = z.coerce.number({ error: 'must be a whole number' }).int().min(0).max(Number.MAX_SAFE_INTEGER);

export const attemptQuery = readQuery.extend({
  attempt: whole.min(1).optional().describe('by default the newest; after a retry by hand, the newest with this number'),
  attemptFence: whole.optional().describe('chooses the attempt by its fence, which never repeats'),
});

export const outputQuery = attemptQuery.extend({
  from: whole.default(0).describe('the `end` of an earlier answer'),
  fence: whole.optional().describe('the `fence` of that answer; if the task has another one now, `from` is ignored'),
});

export const fileParams = taskParams.extend({ name: z.string().regex(namePattern, fileNameRule) });
export const attachQuery = z.strictObject({ fence: whole.describe('of the attempt; required') });
export const fileBody = z.instanceof(Uint8Array).optional();
