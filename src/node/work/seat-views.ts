import type { AgentId } from '../../core/ids.ts';
import type { Seat } from '../../registry/seats.ts';
import type { SeatView } from '../service.ts';

/** A seat as a member of its group sees it. */
export function seatView(agent: AgentId, { holder, fence, checkpoint }: Pick<Seat, 'holder' | 'fence' | 'checkpoint'>): SeatView {
  const saved = checkpoint && { checkpoint: { seq: checkpoint.seq, digest: checkpoint.digest, ref: checkpoint.ref } };
  return { holder: holder ?? null, fence, isHolder: holder === agent, ...saved };
}
