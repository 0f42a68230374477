import * as z from 'zod';
import { optionsWith } from '../tasks/task-options.ts';
import { optionFields } from './answers/tasks.ts';
import { endAnswer, endLogbook, endStates } from './history.ts';

export const replayOptions = optionsWith('replay', true);

/** A line of `quorate history export`, as far as a test needs it. A person may have edited it. */
export const exportedTask = endAnswer
  .pick({
    payload: true,
    result: true,
    error: true,
    requires: true,
    swarm: true,
    queue: true,
    parent: true,
    charged: true,
    maxAttempts: true,
    saved: true,
    signals: true,
    children: true,
  })
  .partial()
  .extend({
    ...optionFields(replayOptions),
    id: z.string(),
    type: z.string(),
    endedAt: endAnswer.shape.endedAt.transform((time) => Date.parse(time)).optional(),
    state: z.enum(endStates),
    steps: z.array(endLogbook.steps.unwrap().element.pick({ name: true, kind: true, value: true, error: true, seen: true })).default([]),
  });

export type ExportedTask = z.infer<typeof exportedTask>;

/** The values of the steps `signal` and `join`. */
export const waitOutcomes = {
  signal: z.object({ name: z.string(), value: z.unknown() }).nullable(),
  join: z.array(z.object({ id: z.string() })),
};
