import { isBranchName, type LandingProgress, type ReturnRequest } from '../../../contract/coding/landing.ts';
import { failure, QuorateError } from '../../../core/errors.ts';
import type { NodeService } from '../../../node/service.ts';
import type { FoundChange } from '../changes/find-change.ts';
import type { Lineage } from '../changes/lineage.ts';
import type { SubmittedOrder } from '../landing-orders.ts';
import { itemStateOf, noteOn, obstacleOf, pullRequestOf, roundsLeftOf } from './items.ts';

// The limits of a landing's holder. Any token with the scope `work` can become the holder (docs/security.md).

export const movedOn = (change: string): QuorateError =>
  new QuorateError(failure('wrong_state', `the change of task ${change} has moved on; read it again`));

const forbidden = (detail: string): QuorateError => new QuorateError(failure('forbidden', detail));

/** @throws QuorateError unless a landing with this order can have come so far with this version. */
export function checkProgress(
  node: NodeService,
  order: SubmittedOrder,
  lineage: Lineage,
  version: FoundChange,
  { state, pullRequest, ownBranch }: LandingProgress,
): void {
  if (!order.pullRequest && (state === 'open' || pullRequest !== undefined)) throw forbidden('this landing opens no pull requests');
  // People are told to merge this branch.
  if (ownBranch !== undefined && (!isBranchName(ownBranch) || !ownBranch.endsWith(`landed/${order.onto}`)))
    throw forbidden(`${ownBranch} is not Quorate's branch for ${order.onto}`);
  if (version === lineage.newest && obstacleOf(node, lineage, order) === undefined) return;
  // The version had its approval when the landing went to push it. The holder may still tell how that has ended.
  const noted = noteOn(version, order.onto);
  const wasOnItsWay = noted?.state === 'checking' || noted?.state === 'merged' || (order.pullRequest && noted?.pullRequest !== undefined);
  const hasPullRequest = order.pullRequest && pullRequestOf(lineage, order.onto) !== undefined;
  if (!(state === 'merged' ? wasOnItsWay : state === 'failed' && (wasOnItsWay || hasPullRequest))) throw movedOn(lineage.first.task.id);
}

/**
 * Returns the request that the change's tool gets. The holder's own words count only as the feedback of a pull request.
 *
 * @throws QuorateError unless the landing may give this change back for this cause.
 */
export function requestOfReturn(node: NodeService, order: SubmittedOrder, lineage: Lineage, given: ReturnRequest): string {
  const { cause, request, newBase, answers } = given;
  const { onto } = order;
  // A resolution may land without an approval, so only a change that may land itself can have one.
  const mayLand = obstacleOf(node, lineage, order) === undefined && !['merged', 'failed'].includes(itemStateOf(node, lineage, order).state);
  if (!mayLand || roundsLeftOf(lineage) === 0) throw movedOn(lineage.first.task.id);
  if (cause === 'feedback') {
    if (!order.pullRequest || pullRequestOf(lineage, onto)?.number === undefined || newBase !== undefined)
      throw forbidden('feedback comes only from an open pull request, and moves no base');
    return request;
  }
  if (newBase === undefined || answers !== undefined)
    throw forbidden(`a resolution needs the tip of ${onto} as its base, and answers no comment`);
  return cause === 'conflict' ? `The change conflicts with ${onto}.` : `The change passes by itself, but fails the check on ${onto}.`;
}
