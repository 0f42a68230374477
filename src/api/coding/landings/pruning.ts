import type { PruneOrder } from '../../../contract/coding/landing.ts';
import { taskBody } from '../../../contract/requests/tasks.ts';
import { cloneAmong, landingCapabilities, landingType } from '../../../core/landing.ts';
import { dayMs } from '../../../core/time.ts';
import type { NodeService } from '../../../node/service.ts';
import { defaultQueue } from '../../../tasks/task.ts';
import { parsePart, resultOf, type Submit } from '../../route.ts';
import { submissionFor } from '../../submitting.ts';
import { newLandingId } from './starting.ts';

interface Clones {
  /** The capabilities of their workers. */
  readonly needs: readonly string[];
  /** The capability of a clone to leave out. */
  readonly except?: string | undefined;
}

/** Submits a task for each clone in which a worker runs, and returns their ids. */
export async function submitPruning(node: NodeService, payload: PruneOrder, { needs, except }: Clones, submit: Submit): Promise<string[]> {
  const agents = [
    ...node.state().registry.query({ all: [landingCapabilities.any, ...needs], any: [], none: [], swarm: undefined }, undefined),
  ];
  const byClone = new Map(agents.filter(({ state }) => state !== 'down').map((agent) => [cloneAmong(agent.capabilities), agent]));
  const ids: string[] = [];
  for (const [clone, { id: agent, queues, swarms }] of byClone) {
    if (clone === undefined || clone === except) continue;
    const place = { requires: [clone], queue: queues?.[0] ?? defaultQueue, swarm: swarms[0] };
    const body = {
      id: newLandingId(node, 'prune'),
      type: landingType,
      payload,
      title: `Prune the clone of ${agent}`,
      deadlineMs: 7 * dayMs,
      ...place,
    };
    resultOf(await submit(submissionFor(node, parsePart(taskBody, body, 'the pruning'), undefined)));
    ids.push(body.id);
  }
  return ids;
}
