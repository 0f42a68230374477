import { empty } from '../core/collections.ts';
import type { NodeId } from '../core/ids.ts';
import { directMembers } from '../core/links.ts';
import type { Clock } from '../core/time.ts';
import type { RaftMessage } from '../raft/messages.ts';
import { type Election, encodeFrame, type Frame } from '../wire/frames.ts';
import type { Reply } from '../wire/questions.ts';

export interface OutboxPorts {
  readonly clock: Clock;
  send(to: NodeId, frame: Uint8Array): void;
  flush?(): void;
  linkVersion?(to: NodeId): number | undefined;
  diskShortage?(): number;
  /** The election that a frame with these messages of Raft must prove to the node. */
  electionFor?(to: NodeId, messages: readonly RaftMessage[]): Election | undefined;
}

/**
 * Bytes of entries after which a frame of Raft messages is closed. A heartbeat waits until the frame before it has
 * arrived, and 4 MiB take longer than an election timeout at 30 Mbit/s.
 */
const frameBytes = 1024 * 1024;
/**
 * Size at which a frame of questions or replies is closed. Text may triple in size as UTF-8, and a frame above the
 * limit is lost with everything in it.
 */
const maxFrameText = 1024 * 1024;

/** The messages of Raft for a peer's next frame. */
interface RaftDraft {
  readonly to: NodeId;
  readonly messages: RaftMessage[];
  bytes: number;
}

/** The frames that one turn sends, gathered so that each peer gets few of them. */
export class FrameOutbox {
  readonly #clusterTag: number;
  readonly #ports: OutboxPorts;
  readonly #drafts = new Map<NodeId, RaftDraft>();
  /** A leader's replies. */
  readonly #replies = new Map<NodeId, { readonly id: number; readonly reply: Reply }[]>();
  #ticks = 0;
  /** The tick of the last frame to each peer. */
  readonly #spokeAt = new Map<NodeId, number>();
  /** The peers that were asked for their votes in this tick, and the epoch that was named. */
  readonly #asked = new Map<NodeId, number>();

  constructor(clusterTag: number, ports: OutboxPorts) {
    this.#clusterTag = clusterTag;
    this.#ports = ports;
  }

  raft(to: NodeId, message: RaftMessage): void {
    const bytes = sizeOf(message);
    const draft = this.#drafts.get(to);
    if (draft !== undefined && draft.bytes + bytes <= frameBytes) {
      draft.messages.push(message);
      draft.bytes += bytes;
      return;
    }
    if (draft !== undefined) this.#send(draft);
    this.#drafts.set(to, { to, messages: [message], bytes });
  }

  reply(to: NodeId, id: number, reply: Reply): void {
    const replies = this.#replies.get(to);
    if (replies === undefined) this.#replies.set(to, [{ id, reply }]);
    else replies.push({ id, reply });
  }

  frame(to: NodeId, frame: Frame): void {
    if (frame.kind === 'unproven') {
      // One frame may have thousands of messages without proof, and each answer through a relay costs a signature.
      if (this.#asked.get(to) === frame.epoch) return;
      this.#asked.set(to, frame.epoch);
    }
    this.noteSent(to);
    this.#ports.send(to, encodeFrame(this.#clusterTag, frame, this.#ports.linkVersion?.(to)));
  }

  /** Notes that any part of the node has sent the peer a frame, which serves as a sign of life. */
  noteSent(to: NodeId): void {
    this.#spokeAt.set(to, this.#ticks);
  }

  tick(): void {
    this.#ticks++;
    empty(this.#asked);
  }

  /** Pings the peers that got no frame from this node for so many ticks. */
  ping(peers: readonly NodeId[], silentTicks: number): void {
    for (const peer of peers) {
      if (this.#ticks - (this.#spokeAt.get(peer) ?? Number.NEGATIVE_INFINITY) >= silentTicks) this.frame(peer, { kind: 'ping' });
    }
  }

  flushReplies(): void {
    if (this.#replies.size === 0) return;
    for (const [to, all] of this.#replies)
      for (const replies of inFrames(all, ({ reply }) => bytesOf(reply))) this.frame(to, { kind: 'reply', replies });
    this.#replies.clear();
  }

  /** Sends the messages of Raft at once: the peers can work on them while this node saves and applies entries. */
  flush(): void {
    if (this.#drafts.size === 0) return;
    for (const draft of this.#drafts.values()) this.#send(draft);
    this.#ports.flush?.();
  }

  #send({ to, messages }: RaftDraft): void {
    this.#drafts.delete(to);
    const election = this.#ports.electionFor?.(to, messages);
    const shortage = this.#ports.diskShortage?.();
    this.frame(to, { kind: 'raft', unixMs: this.#ports.clock.unixMs(), messages, election, shortage });
  }
}

function sizeOf(message: RaftMessage): number {
  if (message.type === 'InstallSnapshot') return message.data.length;
  if (message.type !== 'AppendEntries') return 64;
  let bytes = 64;
  for (const entry of message.entries) bytes += entry.data.length + 32;
  return bytes;
}

/** Estimated size: 100 bytes, plus the fields that can be large, such as the tasks of an agent that holds thousands. */
function bytesOf(reply: Reply): number {
  if (reply.kind === 'beat') return 100 + reply.cancelled.join('').length;
  if (reply.kind === 'failure') return 100 + reply.failure.detail.length + JSON.stringify(reply.failure.data ?? {}).length;
  return 100 + (reply.kind === 'state' ? reply.data.length : 0);
}

/** Splits the items, in order, into groups that each fit into one frame. */
export function inFrames<T>(items: readonly T[], sizeOfItem: (item: T) => number): readonly (readonly T[])[] {
  const frames: T[][] = [];
  let size = Infinity;
  for (const item of items) {
    const bytes = sizeOfItem(item);
    if (size + bytes > maxFrameText) {
      frames.push([]);
      size = 0;
    }
    frames.at(-1)?.push(item);
    size += bytes;
  }
  return frames;
}

/**
 * The nodes that must always hear this one. In a large cluster only voters exchange pings with all members, because the
 * cost would grow with the square; SWIM watches the rest.
 */
export function pinged(self: NodeId, members: readonly NodeId[], voters: readonly NodeId[]): readonly NodeId[] {
  const heardByAll = members.length <= directMembers || voters.includes(self);
  return (heardByAll ? members : voters).filter((node) => node !== self);
}
