import { priceOf, prices } from '../intake/budgets.ts';
import { gossipHeadBytes, isGossipFrame, isGossipQuestion } from './gossip.ts';
import { weighFrame } from './pack.ts';
import { isPartitionFrame } from './partition.ts';
import type { Question } from './questions.ts';

/**
 * The price of a frame that is not for Raft or votes. Its values are counted first, because each may be a single
 * byte. The updates in a batch of gossip have a price of their own.
 */
export function priceOfUrgent(frame: Uint8Array): number {
  const price = isPartitionFrame(frame) ? prices.watched + priceOf(frame, prices.listedKibibyte) : priceOf(frame);
  const question = isGossipQuestion(frame) ? prices.gossipQuestion : 0;
  return price + question + prices.value * weighFrame(frame, isGossipFrame(frame) ? gossipHeadBytes : 1);
}

/** The price of a question at the leader, without its bytes. The asking node paces itself by the same price. */
export const priceOfQuestion = ({ kind }: Question): number => (kind === 'transfer' ? prices.transfer : prices.item);
