import type { QuorateClient } from './client.ts';
import type { Held } from './held-task.ts';
import { sendWindowOf } from './send-window.ts';

/**
 * Sends the long output of a running task in its turn, apart from the renewals. If handlers write more than the link
 * takes, readers miss some, and the leases go on. After a failure, the next renewal tries again.
 */
export async function sendOutput(client: QuorateClient, held: Held): Promise<void> {
  if (held.isSendingOutput) return;
  held.isSendingOutput = true;
  const [window, { task, news }] = [sendWindowOf(client), held];
  await window.enter(news);
  const { progress, note, output, onTaken } = news.tell();
  if (output !== undefined) await client.tasks.heartbeat(task.taskId, task.fence, progress, { note, output }).then(onTaken, () => {});
  window.leave(news);
  held.isSendingOutput = false;
}
