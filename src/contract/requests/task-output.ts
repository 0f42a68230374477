import * as z from 'zod';
import { readQuery } from './general.ts';

const whole = z.coerce.number().int().min(0).max(Number.MAX_SAFE_INTEGER);

export const outputQuery = readQuery.extend({
  from: whole.default(0).describe('the `end` of an earlier answer'),
  fence: whole.optional().describe('the `fence` of that answer; if the task has another one now, `from` is ignored'),
});
