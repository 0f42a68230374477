import { taskId } from '../../../core/ids.ts';
import { landingType, wakeSignal } from '../../../core/landing.ts';
import type { NodeService } from '../../../node/service.ts';
import { isTerminal } from '../../../tasks/task.ts';
import { landingsOf, type Lineage } from '../changes/lineage.ts';

/** Best effort: a landing that waits also looks at its changes by itself, only later. */
export async function wakeLanding(node: NodeService, id: string): Promise<void> {
  const task = node.state().tasks.get(taskId(id));
  if (task?.type !== landingType || isTerminal(task.state)) return;
  await node.submit({ op: 'SignalTask', task: task.id, name: wakeSignal, value: 'null' }).catch(() => {});
}

/** Wakes the landings that may be waiting for a verdict on this change. */
export async function wakeLandingsOf(node: NodeService, lineage: Lineage): Promise<void> {
  for (const id of landingsOf(lineage)) await wakeLanding(node, id);
}
