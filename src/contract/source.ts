import * as z from 'zod';
import { commitPattern, maxSourceName, repositoryPattern } from '../core/source.ts';

export const commitSchema = z.string().regex(commitPattern);

export const sourceBody = z.strictObject({
  repository: z.string().regex(repositoryPattern).describe('an id that is equal in all clones'),
  name: z.string().min(1).max(maxSourceName).describe("the remote's URL, or else the folder's name"),
  commit: commitSchema,
});

export const sourceHeaderFields = sourceBody.extend({ hadWorkers: z.stringbool().optional() });

export const sourceAnswer = z.object({
  ...sourceBody.shape,
  commit: commitSchema.optional().describe('absent until the next worker has brought its own'),
});

const fence = z.int().min(0);

export const bindingBody = z.strictObject({
  fence,
  offer: sourceBody.describe("the worker's repository, and its HEAD"),
  adopt: z.boolean().default(false).describe('before state version 10, the offer may replace a source that no worker serves'),
});

export const bindingAnswer = z.object({
  outcome: z
    .enum(['here', 'elsewhere', 'unserved'])
    .describe("elsewhere: release the task; unserved, before state version 10: no worker has the source's repository"),
  source: sourceAnswer,
  race: z.string().optional().describe('the race of which the task is a runner'),
});

export const baseFailureBody = z.strictObject({ fence, commit: commitSchema });
export const baseFailureAnswer = z.object({ paused: z.boolean().describe("whether the task's batch is paused now") });
