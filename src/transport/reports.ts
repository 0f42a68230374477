import type { NodeId } from '../core/ids.ts';

/** Events for the transport's owner. Called from the event loop, never within `send`. */
export interface TransportHandlers {
  /** One complete frame from a member. The bytes must be copied if they are kept. */
  onFrame(from: NodeId, frame: Uint8Array): void;
  /**
   * Something of a member arrived: it is alive. Over a slow link, a large frame takes longer than many heartbeats.
   * `isRest`: it continues a frame, and other frames may wait behind that.
   */
  onHeard?(from: NodeId, isRest: boolean): void;
  /** A link to a member came up (frames can flow both ways) or was lost (closed, reset or timed out). */
  onLink(peer: NodeId, up: boolean): void;
  /** A node that is no member has completed a handshake with this one, and was refused. */
  onStranger?(): void;
}

export interface TransportStats {
  readonly framesSent: number;
  readonly framesReceived: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  /** Frames dropped because a peer's queue was full, or they were too large. */
  readonly framesDropped: number;
  /** Connections refused because the peer is not a member. */
  readonly strangersRefused: number;
  /** Streams closed because of malformed frames. */
  readonly badStreams: number;
}
