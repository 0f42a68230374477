import type { NodeId } from '../core/ids.ts';

/** The address on which a node listens or is dialled. */
export interface HostPort {
  /** An IPv4 or IPv6 address or a DNS name. */
  readonly host: string;
  /** 1 to 65,535; 0 lets the system choose, for listening only. */
  readonly port: number;
}

export interface TransportMember extends HostPort {
  readonly nodeId: NodeId;
  /** Dialled, but refused when it connects itself. */
  readonly dialOnly?: boolean;
  /** Let in, but never dialled. */
  readonly listenOnly?: boolean;
}
