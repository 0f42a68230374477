import type { NodeId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Machine } from '../world/machine.ts';
import type { VoteChecker } from './vote-checker.ts';
import type { Signers } from './signers.ts';

/** The world as the clients that decide see it. */
export interface DeciderPorts {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly signers: Signers;
  readonly voteChecker: VoteChecker;
  /** The nodes that are neither down nor paused. */
  running(): readonly Machine[];
  isLying(node: NodeId): boolean;
  isAttacker(node: NodeId): boolean;
  isHealed(): boolean;
  /** Autopilot alone changes the members. */
  readonly hasAutopilot: boolean;
  /** True if members change the requests that they pass on. */
  readonly isBetrayed: boolean;
}
