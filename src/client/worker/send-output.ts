import type { QuorateClient } from '../client.ts';
import type { Held } from './held-task.ts';
import { sendWindowOf } from './send-window.ts';

/**
 * Sends the output of a running task in its turn, apart from the renewals. If handlers write more than the link
 * takes, readers miss some, and the leases go on. After a failure, the next renewal tries again.
 */
export async function sendOutput(client: QuorateClient, held: Held): Promise<void> {
  if (held.isSendingOutput) return;
  held.isSendingOutput = true;
  const [window, { task, news }] = [sendWindowOf(client), held];
  await window.enter(news);
  const { progress, note, output, onTaken } = news.tell();
  const confirm = (): void => {
    onTaken();
    window.confirm(news);
  };
  // A cell that is cut off takes no turns, and would get all output at once when it is back.
  if (output !== undefined && !client.isCutOffFrom(task.taskId))
    await client.tasks.heartbeat(task.taskId, task.fence, progress, { note, output }).then(confirm, () => {});
  window.leave(news);
  held.isSendingOutput = false;
}
