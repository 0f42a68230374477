import { isName, type NodeId, nodeId } from '../core/ids.ts';

/**
 * One step of a change. `add-voter` also promotes a learner, `add-learner` also demotes a voter; a step that is already
 * true does nothing.
 */
export interface MemberChange {
  readonly type: 'add-voter' | 'add-learner' | 'remove';
  readonly node: NodeId;
}

/**
 * The content of a configuration entry. Without `changes` it leaves the joint configuration.
 *
 * `auto` changes one member directly, and several through a joint configuration that the leader leaves by itself.
 * `joint-implicit` and `joint-explicit` always go through one, which the leader leaves by itself or on request.
 */
export interface ConfigurationChange {
  readonly transition: 'auto' | 'joint-implicit' | 'joint-explicit';
  /** At most `maxMemberChanges`. */
  readonly changes: readonly MemberChange[];
  /** Opaque to Raft: addresses of the new members, for example. At most `maxChangeContext` characters. */
  readonly context: string;
}

/** The entry by which a joint configuration is left. */
export const leaveJoint: ConfigurationChange = { transition: 'auto', changes: [], context: '' };

/** Enough to replace a whole cluster at once, while the entry stays small. */
export const maxMemberChanges = 256;
/** Room for a few addresses per member. */
export const maxChangeContext = 65_536;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true });

/** The bytes of a configuration entry: UTF-8 JSON, because changes are rare and people read them in dumps. */
export function encodeConfigurationChange({ transition, changes, context }: ConfigurationChange): Uint8Array {
  return encoder.encode(JSON.stringify({ transition, changes: changes.map(({ type, node }) => ({ type, node })), context }));
}

/** The change, or undefined if the bytes aren't valid. They come from a peer, and every node must ignore them alike. */
export function decodeConfigurationChange(data: Uint8Array): ConfigurationChange | undefined {
  try {
    return checkedChange(JSON.parse(decoder.decode(data)));
  } catch {
    return undefined;
  }
}

/** A value that is no object has none of the fields that are asked for. */
const fieldsOf = (value: unknown): Readonly<Record<string, unknown>> => Object(value);

function checkedChange(value: unknown): ConfigurationChange | undefined {
  const { transition, changes, context } = fieldsOf(value);
  if (transition !== 'auto' && transition !== 'joint-implicit' && transition !== 'joint-explicit') return undefined;
  if (typeof context !== 'string' || context.length > maxChangeContext) return undefined;
  if (!Array.isArray(changes) || changes.length > maxMemberChanges) return undefined;
  const checked: MemberChange[] = [];
  for (const change of changes) {
    const member = checkedMemberChange(change);
    if (member === undefined) return undefined;
    checked.push(member);
  }
  return { transition, changes: checked, context };
}

function checkedMemberChange(value: unknown): MemberChange | undefined {
  const { type, node } = fieldsOf(value);
  if (type !== 'add-voter' && type !== 'add-learner' && type !== 'remove') return undefined;
  if (typeof node !== 'string' || !isName(node)) return undefined;
  return { type, node: nodeId(node) };
}
