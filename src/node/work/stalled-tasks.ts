import { taskArgument } from '../../core/ids.ts';
import { stallIn } from '../../core/stalls.ts';
import type { Task } from '../../tasks/task.ts';
import type { NodeService } from '../service.ts';
import type { WaitingItem } from './waiting.ts';

export interface StalledTask {
  readonly task: Task;
  readonly item: WaitingItem;
}

const maxItems = 1000;
const maxDetailLength = 200;

/** The running tasks whose workers say that their commands have stalled. */
export function stalledTasksOf(node: Pick<NodeService, 'state' | 'allProgress'>): StalledTask[] {
  const stalled: StalledTask[] = [];
  for (const { task: id, note } of node.allProgress()) {
    const why = stallIn(note);
    const task = node.state().tasks.get(id);
    if (why === undefined || task?.state !== 'running') continue;
    const item = {
      gate: 'stall',
      task: id,
      queue: task.queue,
      title: task.extras?.title,
      detail: `it holds a slot at agent ${task.agent}, but ${why.slice(0, maxDetailLength)}`,
      next: `quorate task output ${taskArgument(id)}`,
    } as const;
    if (stalled.push({ task, item }) === maxItems) break;
  }
  return stalled;
}
