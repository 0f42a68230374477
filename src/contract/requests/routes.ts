import * as z from 'zod';
import { queueBounds, ruleBounds, taskLabels } from '../../state/bounds.ts';
import { recordOf, requestParts } from '../request-parts.ts';
import { taskBody, taskLabelsBody } from './tasks.ts';

const { name, index, whole } = requestParts;

const labelName = z.string().min(1).max(taskLabels.name);
const pattern = z.string().max(ruleBounds.pattern);
const condition = z.union([pattern, z.strictObject({ re: pattern })], 'must be a text, or {"re": TEXT}; put a number in quotes');

const ruleSchema = z.strictObject({
  id: name,
  when: recordOf(ruleBounds.conditions, 'conditions', labelName, condition),
  to: z.union([
    name,
    z
      .array(z.strictObject({ queue: name, weight: whole(1, queueBounds.weight).default(1) }))
      .min(1)
      .max(ruleBounds.targets),
  ]),
  by: labelName.optional(),
});

export const routesBody = z.strictObject({ rules: z.array(ruleSchema).max(ruleBounds.rules), ifVersion: index.optional() });

/** As in a rule, `type` and `swarm` may also stand among the labels. */
export const routeTestBody = taskBody
  .pick({ id: true, type: true, swarm: true, key: true })
  .partial()
  .extend({ labels: taskLabelsBody.default({}) });
