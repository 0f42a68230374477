import { type Failure, failure } from '../core/errors.ts';
import type { NodeId } from '../core/ids.ts';
import { fieldsIn, permitKey } from '../core/permit.ts';
import { isVoter } from '../raft/configuration.ts';
import { decodeConfigurationChange } from '../raft/configuration-change.ts';
import { type Command, notYetKnown, senderOf, type SessionCommand, subjectOf } from '../state/commands.ts';
import { writesUpgrade } from '../state/subject.ts';
import { floorRefusal, floorVersion } from '../state/versions.ts';
import { fieldCountOf } from '../wire/commands.ts';
import type { Question } from '../wire/questions.ts';
import type { Context } from './context.ts';

// A learner needs only a join token, so the leader must not let it administer the cluster. An honest one passes the
// requests of administrators on to a voter, which checks their tokens.

interface View {
  readonly raft: Pick<Context['raft'], 'configuration'>;
  readonly applier: Pick<Context['applier'], 'state'>;
  readonly placing?: Context['placing'];
}

const mayAdminister = ({ raft }: View, node: NodeId): boolean => isVoter(raft.configuration, node);

export function mayForward(view: View, from: NodeId, { session, idempotencyKey, command }: SessionCommand): boolean {
  const { op } = command;
  // Without a session, a follower may only open one. All other such commands are the leader's own.
  // With a key, it could have a client's opening answered with another session, because fingerprints can collide.
  if (session === 0) return op === 'OpenSession' && idempotencyKey === undefined;
  const sender = senderOf(command);
  if (sender === 'signer') return 'node' in command && command.node === from;
  return sender === 'voter' ? mayAdminister(view, from) : refusalOfWriter(view, from, command) === undefined;
}

/**
 * Drops the administrators' commands of nodes that lose their seat by the end of this leader's log. Otherwise a liar's
 * records and tokens could follow the entry that evicts it.
 */
export function withoutEvicted<T extends { readonly from: NodeId; readonly sent: SessionCommand }>(
  { id, raft, guard }: Pick<Context, 'id' | 'raft' | 'guard'>,
  batch: readonly T[],
): readonly T[] {
  const needsSeat = ({ from, sent }: T): boolean => from !== id && senderOf(sent.command) === 'voter';
  if (guard?.guardsMembership !== true || !batch.some(needsSeat)) return batch;
  const changes = raft.changesUpTo().flatMap(({ data }) => decodeConfigurationChange(data)?.changes ?? []);
  const staying = raft.configuration.voters.filter((voter) => changes.every(({ type, node }) => node !== voter || type === 'add-voter'));
  return batch.filter((item) => !needsSeat(item) || staying.includes(item.from));
}

const noVoter = failure('unavailable', 'this node is not a voter; use another node');

/**
 * The keys of an upgrade stop autopilot and the repair of states, and let nodes restart. So only voters write them. No
 * batch has one.
 */
export function refusalOfWriter(view: View, from: NodeId, command: Command): Failure | undefined {
  if (command.op === 'Batch' || !writesUpgrade(subjectOf(command))) return undefined;
  return mayAdminister(view, from) || endsOwnPermit(view, from, command) ? undefined : noVoter;
}

function endsOwnPermit({ applier: { state }, placing }: View, from: NodeId, command: Command): boolean {
  if (command.op !== 'DeleteKey' || command.key !== permitKey || (command.ifVersion ?? Infinity) > state.index) return false;
  const permit = state.keys.get(permitKey);
  // A repeat names a version that never returns.
  return permit?.version !== command.ifVersion || fieldsIn(permit?.value)['node'] === (placing?.infoOf(from)?.name ?? from);
}

/**
 * Members of the previous release would stop at such a command, so the leader doesn't take it. That proves no lie: the
 * sender may have seen the version rise before a new leader has. Below the floor it takes none.
 */
export const isTooEarly = (command: Command, bytes: Uint8Array, version: number): boolean =>
  version < floorVersion ||
  (command.op === 'SetStateVersion' && command.version > version) ||
  notYetKnown(command, version, fieldCountOf(bytes)) !== undefined;

/** Questions that need no service of clients: those of an upgrade, of a leader that stops, and of a state's repair. */
const askedBelowFloor: ReadonlySet<Question['kind']> = new Set(['upgrade', 'transfer', 'state']);

export const refusalBelowFloor = ({ kind }: Question, version: number): Failure | undefined =>
  askedBelowFloor.has(kind) ? undefined : floorRefusal(version);

export function refusalOfSender(view: View, from: NodeId, question: Question): Failure | undefined {
  return !administers(from, question) || mayAdminister(view, from) ? undefined : noVoter;
}

function administers(from: NodeId, question: Question): boolean {
  if (question.kind === 'upgrade') return question.finish;
  if (question.kind !== 'members') return question.kind === 'transfer';
  const [first, ...others] = question.change.changes;
  // Every member may leave, but not through a joint configuration, which would block all later changes.
  return first?.type !== 'remove' || first.node !== from || others.length > 0 || question.change.transition !== 'auto';
}
