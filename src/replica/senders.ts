import { type Failure, failure } from '../core/errors.ts';
import type { NodeId } from '../core/ids.ts';
import { isVoter } from '../raft/configuration.ts';
import { type Command, notYetKnown, type SessionCommand } from '../state/commands.ts';
import { fieldCountOf } from '../wire/commands.ts';
import type { Question } from '../wire/questions.ts';
import type { Context } from './context.ts';

// A learner needs only a join token, so the leader must not let it administer the cluster. An honest one passes the
// requests of administrators on to a voter, which checks their tokens.

interface View {
  readonly raft: Pick<Context['raft'], 'configuration'>;
  readonly applier: Pick<Context['applier'], 'state'>;
}

const ofAdministrators: ReadonlySet<Command['op']> = new Set([
  'CreateToken',
  'RevokeToken',
  'PutJoinToken',
  'JoinMember',
  'PutMember',
  'PutLayout',
  'AskChange',
  'PutAutopilot',
]);

/** Learners of release 0.1.0 pass nothing on to voters. */
const mayAdminister = ({ raft, applier }: View, node: NodeId): boolean => applier.state.version === 1 || isVoter(raft.configuration, node);

export function mayForward(view: View, from: NodeId, { session, command }: SessionCommand): boolean {
  const { op } = command;
  // Without a session, a follower may only open one. All other such commands are the leader's own.
  if (session === 0) return op === 'OpenSession';
  // Its signature stays valid, and each repeat ends the new shares that members have made from it.
  if (op === 'SplitShare') return command.node === from;
  return !ofAdministrators.has(op) || mayAdminister(view, from);
}

/**
 * Members of the previous release would stop at such a command, so the leader doesn't take it. That proves no lie: the
 * sender may have seen the version rise before a new leader has.
 */
export const isTooEarly = (command: Command, bytes: Uint8Array, version: number): boolean =>
  notYetKnown(command, version, fieldCountOf(bytes)) !== undefined;

export function refusalOfSender(view: View, from: NodeId, question: Question): Failure | undefined {
  if (!administers(from, question) || mayAdminister(view, from)) return undefined;
  return failure('unavailable', 'this node is not a voter; use another node');
}

function administers(from: NodeId, question: Question): boolean {
  if (question.kind === 'upgrade') return question.finish;
  if (question.kind !== 'members') return question.kind === 'transfer';
  const [first, ...others] = question.change.changes;
  // Every member may leave.
  return first?.type !== 'remove' || first.node !== from || others.length > 0;
}
