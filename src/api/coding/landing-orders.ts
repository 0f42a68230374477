import { type LandingOrder, landingOrderSchema } from '../../contract/coding/landing.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { landingType } from '../../core/landing.ts';
import { jsonIn } from '../../core/parse-json.ts';
import type { NodeService } from '../../node/service.ts';
import type { Task } from '../../tasks/task.ts';
import { unfinishedTask } from '../find-task.ts';
import { parsePart } from '../route.ts';

/** The order of a landing that has been submitted. */
export type SubmittedOrder = LandingOrder & { readonly id: string };

/** @throws QuorateError if the task is no landing. */
export function orderOf({ id, type, payload }: Task): SubmittedOrder {
  if (type !== landingType) throw new QuorateError(failure('not_found', `task ${id} is no landing`));
  return { ...parsePart(landingOrderSchema, jsonIn(payload), 'the payload'), id };
}

/** Undefined unless the task is a landing that goes on. */
export function unfinishedLanding(node: NodeService, id: string | undefined): SubmittedOrder | undefined {
  const task = unfinishedTask(node, id);
  if (task?.type !== landingType || task.state === 'cancelling') return undefined;
  const order = landingOrderSchema.safeParse(jsonIn(task.payload)).data;
  return order && { ...order, id: task.id };
}
