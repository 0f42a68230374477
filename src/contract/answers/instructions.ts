import * as z from 'zod';

/** The fields of a task, a claim or a batch that tell a worker what to ask. */
export const instructionFields = {
  prompt: z.string().optional().describe('a template, in which {{name}} stands for that field of the payload'),
  answerSchema: z.record(z.string(), z.unknown()).optional().describe('JSON Schema of the result'),
};
