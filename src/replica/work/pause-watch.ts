import { minPauseMs } from '../../core/awake-timer.ts';
import type { Holding } from '../../state/holding.ts';
import type { ClusterState } from '../../state/state.ts';
import type { Propose } from './ports.ts';
import { maxMoves } from './task-leases.ts';

/**
 * Keeps a pause of the whole cluster, as on a laptop that sleeps, out of the timeouts of attempts. A leader sees a
 * pause as a jump of the log's time. If only the leader was paused, it has a successor, and its proposal is lost.
 */
export class PauseWatch {
  #lookedTs: number | undefined;

  /** Call it once per heartbeat interval, and before proposing a `Tick`. */
  look(state: ClusterState, ts: number, propose: Propose): void {
    const pausedMs = ts - (this.#lookedTs ?? ts);
    this.#lookedTs = ts;
    if (pausedMs < minPauseMs) return;
    const attempts: Holding[] = [];
    for (const { id, fence, extras } of state.tasks.held()) if (extras?.attemptTimeoutMs !== undefined) attempts.push({ task: id, fence });
    for (let at = 0; at < attempts.length; at += maxMoves)
      propose({ op: 'ExtendAttempts', attempts: attempts.slice(at, at + maxMoves), pausedMs });
  }
}
