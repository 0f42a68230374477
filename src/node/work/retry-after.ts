import { type Answer, failure } from '../../core/errors.ts';
import type { CommandResult } from '../../state/results.ts';
import type { ClusterState } from '../../state/state.ts';
import type { QueueStats } from './queue-stats.ts';

interface Knowledge {
  readonly queueStats: Pick<QueueStats, 'msToStart'>;
  state(): ClusterState;
  logTs(): number;
}

/** Adds to the rejection of a full queue when it will have room. The log doesn't know the queue's speed. */
export function withRetryAfter(answer: Answer<CommandResult>, node: Knowledge): Answer<CommandResult> {
  if (!answer.ok || answer.value.ok || answer.value.failure.code !== 'overloaded') return answer;
  const { code, detail, data = {} } = answer.value.failure;
  const { queue, count } = data;
  if (typeof queue !== 'string' || typeof count !== 'number' || 'retryAfterMs' in data) return answer;
  const { tasks, queues } = node.state();
  const excess = tasks.of(queue).waiting + count - (queues.get(queue)?.settings.maxWaiting ?? 0);
  const retryAfterMs = node.queueStats.msToStart(queue, Math.max(1, excess), node.logTs());
  return { ok: true, value: { ...answer.value, failure: failure(code, detail, { ...data, retryAfterMs }) } };
}
