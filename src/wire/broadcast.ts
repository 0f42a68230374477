import { concatBytes } from '../core/bytes.ts';
import { maxNameLength } from '../state/bounds.ts';
import { maxBroadcastLength } from './limits.ts';
import { broadcastMark, pack, unpackFrame } from './pack.ts';
import { FieldReader } from './reader.ts';

/** Addresses a group like a swarm. No swarm has a comma in its name. */
export const addressOfGroup = (group: string): string => `,${group}`;
export const groupAt = (address: string): string | undefined => (address.startsWith(',') ? address.slice(1) : undefined);

/** Room for the fence and the number of a group's state, beside its data. */
const deltaLength = 128;

/** The result of a message to a swarm. */
export interface Delivery {
  /** Number of agents for which the message is ready. */
  readonly delivered: number;
  /** Number of agents that are not down and whose node answers. */
  readonly reachable: number;
}

export interface Broadcast {
  readonly swarm: string;
  /** JSON. */
  readonly message: string;
  /** A digest that all copies of a client's request have in common. */
  readonly key?: string | undefined;
}

/** A message to the agents of a swarm that are connected to a node, and its answer. */
type BroadcastFrame =
  ({ readonly kind: 'broadcast'; readonly id: number } & Broadcast) | ({ readonly kind: 'delivery'; readonly id: number } & Delivery);

export const isBroadcastFrame = (frame: Uint8Array): boolean => frame[0] === broadcastMark;

export function encodeBroadcast(clusterTag: number, frame: BroadcastFrame): Uint8Array {
  const fields: unknown[] = frame.kind === 'broadcast' ? [frame.swarm, frame.message] : [frame.delivered, frame.reachable];
  if (frame.kind === 'broadcast' && frame.key !== undefined) fields.push(frame.key);
  return concatBytes([Uint8Array.of(broadcastMark), pack([clusterTag, frame.kind, frame.id, ...fields])]);
}

/** Returns `undefined` if the frame is malformed or of another cluster. */
export function decodeBroadcast(clusterTag: number, bytes: Uint8Array): BroadcastFrame | undefined {
  const r = new FieldReader(unpackFrame(bytes.subarray(1)));
  if (r.int() !== clusterTag) return undefined;
  const kind = r.oneOf(['broadcast', 'delivery']) ?? 'delivery';
  const id = r.int();
  const frame: BroadcastFrame =
    kind === 'broadcast'
      ? { kind, id, swarm: r.text(maxNameLength + 1), message: r.text(maxBroadcastLength + deltaLength), key: r.optional(() => r.text(64)) }
      : { kind, id, delivered: r.int(), reachable: r.int() };
  return r.ok ? frame : undefined;
}
