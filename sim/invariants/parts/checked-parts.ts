import type { PromotionPorts } from '../../../src/replica/leader/promotions.ts';
import type { OutboxPorts } from '../../../src/replica/outbox.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import { encodePartitionFrame, type PartitionFrame } from '../../../src/wire/partition.ts';
import type { Places } from '../../../src/wire/adverts.ts';
import type { FramesAreReadAsSent } from './frames.ts';
import { LeaderChecks, type LeaderFacts } from './leader.ts';
import { CheckedOutbox } from './outbox.ts';
import { CheckedPromotions } from './promotions.ts';

/** Shared by the nodes of a world. */
export interface PartFacts extends LeaderFacts {
  readonly frames: FramesAreReadAsSent;
}

export type CheckedParts = ReturnType<typeof checkedParts>;

/** The production parts of one process, with checks between their inputs and outputs. Retries would hide their bugs. */
export function checkedParts(facts: PartFacts) {
  let leader: LeaderChecks | undefined;
  return {
    watch(replica: Replica): void {
      leader = new LeaderChecks(replica, facts);
    },
    outboxOf: (clusterTag: number, ports: OutboxPorts) =>
      new CheckedOutbox(clusterTag, ports, {
        onSent: (frame, bytes) => facts.frames.ofReplica(clusterTag, frame, bytes),
        onReply: (to, id, reply) => leader?.onReply(to, id, reply),
        onReplied: () => leader?.onReplied(),
      }),
    promotionsOf: (ports: PromotionPorts) => new CheckedPromotions(ports),
    encodePartitionFrame: (clusterTag: number, places: Places, frame: PartitionFrame): Uint8Array => {
      const bytes = encodePartitionFrame(clusterTag, places, frame);
      facts.frames.ofWatch(clusterTag, places, frame, bytes);
      return bytes;
    },
  };
}
