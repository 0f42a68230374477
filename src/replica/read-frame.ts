import type { NodeId } from '../core/ids.ts';
import { priceOfCertificate, prices } from '../intake/budgets.ts';
import { priceOfQuestion } from '../wire/frame-price.ts';
import { decodeFrame, type Frame } from '../wire/frames.ts';
import type { Context } from './context.ts';

/**
 * Decodes a peer's frame, or counts it as dropped. The peer pays for the items in it: thousands fit into a frame that
 * is cheap to send.
 */
export function readFrame({ clusterTag, budgets, counters, links, logger }: Context, from: NodeId, bytes: Uint8Array): Frame | undefined {
  const frame = decodeFrame(clusterTag, bytes, (values) => budgets.charge(prices.value * values));
  if (typeof frame !== 'string') {
    budgets.charge(priceOfItems(frame));
    if (isForClient(frame)) links.asked(from);
    return frame;
  }
  counters.framesDropped++;
  if (budgets.blame()) logger.warn({ peer: from, reason: frame, bytes: bytes.length }, 'dropped a frame');
  return undefined;
}

function isForClient(frame: Frame): boolean {
  if (frame.kind === 'raft') return frame.messages.some(({ type }) => type === 'ReadIndex');
  return frame.kind === 'forward' || (frame.kind === 'ask' && frame.questions.some(({ question }) => question.kind !== 'upgrade'));
}

/**
 * The price of a frame includes one message: a follower sends thousands of such frames a second while clients read.
 * Commands are free here, because honest nodes send as many as their clients want. Living agents have a price where
 * they are noted. Heads of logs have long names and signatures to decode, and an honest node sends ten a second.
 */
function priceOfItems(frame: Frame): number {
  if (frame.kind === 'raft') return prices.item * Math.max(0, frame.messages.length - 1) + priceOfEpochs(frame);
  if (frame.kind === 'heads') return prices.signature * frame.heads.length;
  if (frame.kind !== 'ask') return 0;
  return frame.questions.reduce((sum, { question }) => sum + priceOfQuestion(question), 0);
}

/**
 * One epoch is paid at most: the check ends at the first false one, and a liar can't make true ones. To find the key of
 * a member takes as long as to check a signature.
 */
const priceOfEpochs = ({ election }: Extract<Frame, { readonly kind: 'raft' }>): number =>
  priceOfCertificate(
    election?.epochs.reduce((most, { configuration, certificate = '' }) => Math.max(most, configuration.length + certificate.length), 0) ??
      0,
  );
