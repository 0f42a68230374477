import { approval } from '../../byzantine/certificates/guard.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isTaskId, taskId } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import { mayForce } from '../../state/force.ts';
import { approvalPayload } from '../../tasks/gates/approval.ts';
import type { VoteView } from '../../voting/vote-views.ts';
import type { RouteContext } from '../route.ts';

/**
 * Checks a ballot of a person or a judge. Policies need no check, because they approve every payload.
 *
 * @throws QuorateError wrong_state if it approves something else than its reader may have seen.
 */
export async function refuseMisled(
  node: NodeService,
  vote: VoteView | undefined,
  choice: string,
  read: RouteContext['read'],
): Promise<void> {
  // In these cases no new approval is cast.
  if (vote?.payload === undefined || choice !== approval) return;
  const { nodeId } = node.status();
  if (vote.ballots.some((ballot) => ballot.node === nodeId)) return;
  const { kind } = vote;
  const payload = new TextDecoder().decode(vote.payload);
  if (kind === 'secret-unlock' && repeatsField(payload))
    throw new QuorateError(failure('wrong_state', 'the payload has a field twice, which can hide the recipient; reject this vote'));
  if ((kind !== 'task-approve' && kind !== 'force') || isOfPresentTask(node, vote, payload)) return;
  // This node may lag.
  await read('linearizable');
  const flaw = kind === 'force' ? 'the taskIndex is not that' : 'the payload is not the approvalPayload';
  if (!isOfPresentTask(node, vote, payload))
    throw new QuorateError(failure('wrong_state', `${flaw} of the task as it is now; reject this vote`));
}

/** A proposer can name the digest and the index of a task that it will submit later, under the id of a harmless one. */
function isOfPresentTask(node: NodeService, { kind, subject }: VoteView, payload: string): boolean {
  const prefix = kind === 'force' ? 'end-task:' : 'task:';
  const id = subject.startsWith(prefix) ? subject.slice(prefix.length) : '';
  const task = isTaskId(id) ? node.state().tasks.get(taskId(id)) : undefined;
  return kind === 'force' ? mayForce(payload, task) : task !== undefined && approvalPayload(task) === payload;
}

/** The log takes the last of two fields with one name, and people read the first. */
function repeatsField(json: string): boolean {
  try {
    JSON.parse(json);
  } catch {
    return false;
  }
  const texts = [...json.matchAll(/("(?:[^"\\]|\\.)*")\s*(:)?/g)];
  const names = texts.flatMap(([, text = '', colon]): unknown[] => (colon === undefined ? [] : [JSON.parse(text)]));
  return new Set(names).size < names.length;
}
