import { taskId } from '../../core/ids.ts';
import { landingType, wakeSignal } from '../../core/landing.ts';
import type { NodeService } from '../../node/service.ts';
import { isTerminal } from '../../tasks/task.ts';
import type { FoundChange } from '../changes/find-change.ts';
import { revisionOfTask } from '../changes/lineage.ts';

/** Best effort: a landing that waits also looks at its changes by itself, only later. */
export async function wakeLanding(node: NodeService, id: string): Promise<void> {
  const task = node.state().tasks.get(taskId(id));
  if (task?.type !== landingType || isTerminal(task.state)) return;
  await node.submit({ op: 'SignalTask', task: task.id, name: wakeSignal, value: 'null' }).catch(() => {});
}

/** Wakes the landings that may be waiting for a verdict on this change. */
export async function wakeLandingsOf(node: NodeService, { task, landings }: FoundChange): Promise<void> {
  for (const id of new Set([revisionOfTask(task)?.landing, ...landings].flatMap((each) => each?.id ?? []))) await wakeLanding(node, id);
}
