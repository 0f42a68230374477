import { type Answer, failure } from '../../core/errors.ts';
import { type CommandResult, mapSpans } from '../../state/results.ts';
import type { ClusterState } from '../../state/state.ts';
import type { QueueStats } from './queue-stats.ts';

interface Knowledge {
  readonly queueStats: Pick<QueueStats, 'msToStart'>;
  state(): ClusterState;
  logTs(): number;
}

/** Adds to the rejection of a full queue when it will have room. The log doesn't know the queue's speed. */
export function withRetryAfter(answer: Answer<CommandResult>, node: Knowledge): Answer<CommandResult> {
  return answer.ok ? { ok: true, value: withEstimate(answer.value, node) } : answer;
}

function withEstimate(result: CommandResult, node: Knowledge): CommandResult {
  if (result.ok) return mapSpans(result, (each) => withEstimate(each, node));
  const { code, detail, data = {} } = result.failure;
  const { queue, count } = data;
  if (code !== 'overloaded' || typeof queue !== 'string' || typeof count !== 'number' || 'retryAfterMs' in data) return result;
  const { tasks, queues } = node.state();
  const excess = tasks.of(queue).waiting + count - (queues.get(queue)?.settings.maxWaiting ?? 0);
  const retryAfterMs = node.queueStats.msToStart(queue, Math.max(1, excess), node.logTs());
  return { ...result, failure: failure(code, detail, { ...data, retryAfterMs }) };
}
