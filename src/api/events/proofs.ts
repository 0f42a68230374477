import { proofEvent, proofEveryMs } from '../../core/proofs.ts';
import type { Timers } from '../../core/time.ts';
import type { NodeService } from '../../node/service.ts';

/** The pause after a read that has failed, as during an election. */
const retryMs = 500;

/**
 * Calls `onProof` with the text of a server-sent event after each linearizable read that succeeds, until the returned
 * function is called. The node has then published every event that the cluster had committed before the read.
 */
export function keepProving(
  node: Pick<NodeService, 'readPoint'>,
  timers: Pick<Timers, 'after'>,
  onProof: (text: string) => void,
): () => void {
  const stopped = new AbortController();
  let cancel = (): void => {};
  const prove = async (): Promise<void> => {
    const point = await node.readPoint('linearizable', { timeoutMs: proofEveryMs }).catch(() => undefined);
    if (stopped.signal.aborted) return;
    cancel = timers.after(point === undefined ? retryMs : proofEveryMs, () => void prove());
    if (point !== undefined) onProof(`event: ${proofEvent}\ndata: ${JSON.stringify({ kind: proofEvent, index: point.index })}\n\n`);
  };
  void prove();
  return () => {
    stopped.abort();
    cancel();
  };
}
