import { approval } from '../byzantine/certificates/guard.ts';
import type { Failure } from '../core/errors.ts';
import { isTaskId, type LogIndex, taskId } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import { commitOf } from '../crypto/sealed-records.ts';
import { approvalPayload } from '../tasks/gates/approval.ts';
import { isTerminal } from '../tasks/task.ts';
import { end, endWait } from '../tasks/transitions.ts';
import { approve } from '../tasks/unblocking.ts';
import { accepted, type CommandOutcome, type ApplyContext, done, refused, unknownTask, wrongState } from './apply-context.ts';
import { keyLength, maxOpenings } from './bounds.ts';
import type { Decision } from './decisions.ts';
import { mayForce } from './force.ts';
import { isPlain } from './secrets.ts';
import { closeVote, isAwaited } from './vote-rules.ts';

/** An approved action. The caller has verified its certificate against the current epoch. */
interface ApprovedAction extends Omit<Decision, 'index' | 'ts'> {
  readonly payload: string;
  /** Unix milliseconds, from the proposal. The action must not be carried out later. */
  readonly notAfterMs: number;
}

/** The outcome of a vote, whichever it is. The caller has verified its certificate against the current epoch. */
export interface VoteEnd extends ApprovedAction {
  /** The option that has won; undefined without consensus. */
  readonly option: string | undefined;
  /** In base64. */
  readonly certificate: string;
  /** JSON text, as a handler gets it. */
  readonly decision: string;
}

export type GuardedCommand = ApprovedAction | VoteEnd;

export const enact = (context: ApplyContext, command: GuardedCommand): CommandOutcome =>
  'certificate' in command ? endVote(context, command) : carryOut(context, command);

/** Why `enact` would reject a new command. Changes nothing, so that a leader can ask before it enters the log. */
export function refusalOfGuarded(context: ApplyContext, command: GuardedCommand): Failure | undefined {
  const deed =
    'certificate' in command ? (context.votes.withId(command.proposal) === undefined ? unknownVote : done) : deedOf(context, command);
  return typeof deed === 'function' || deed.ok ? undefined : deed.failure;
}

const unknownVote = refused('not_found', 'the log has no open vote with this id');

/** Ends the logged vote whose proposal the certificate is for, and passes the outcome to its asker. */
function endVote(context: ApplyContext, { option, certificate, decision, ...action }: VoteEnd): CommandOutcome {
  const vote = context.votes.withId(action.proposal);
  if (vote?.proposal === undefined) return unknownVote;
  const { key, asker, terms } = vote;
  closeVote(context, vote);
  if (asker.is === 'step') {
    const task = context.tasks.record(asker.task);
    if (task !== undefined && isAwaited(context, vote)) endWait(context, task, asker.step, { value: decision });
    return done;
  }
  context.votes.remember({ key, request: asker.request, id: vote.proposal.id, certificate });
  // If the task has ended or the decision has expired, the vote ends without an effect.
  if (asker.is === 'approval' && option === approval) carryOut(context, { ...action, payload: terms.payload });
  return done;
}

/** How long a secret is unlocked: by default, and at most. */
const unlockMs = { usual: 60_000, most: 3_600_000 };

/**
 * Carries out an approved action once. If it is rejected, nothing has changed, and it may be tried again until it
 * expires.
 */
function carryOut(context: ApplyContext, command: ApprovedAction): CommandOutcome {
  const { decisions, index, ts } = context;
  const { payload: _payload, notAfterMs: _notAfterMs, ...approved } = command;
  const known = decisions.get(approved.proposal, approved.subject);
  if (known !== undefined) return accepted({ kind: 'decision', index: known.index });
  const deed = deedOf(context, command);
  if (typeof deed !== 'function') return deed;
  deed();
  decisions.add({ ...approved, index, ts }, approved.epoch);
  const { kind: decided, subject, proposal, epoch } = approved;
  context.events.push({ kind: 'decision', index, ts, proposal, decided, subject, epoch });
  return accepted({ kind: 'decision', index });
}

/** Changes the state as approved. */
type Effect = () => void;

/** Returns the function that carries out a new decision, or the reason why it can't be carried out. */
function deedOf(context: ApplyContext, { payload, notAfterMs, ...approved }: ApprovedAction): Effect | CommandOutcome {
  const { decisions, ts } = context;
  const { kind, subject } = approved;
  if (decisions.isForgotten(approved))
    return refused('already_completed', 'the decision is too old: whether it was already carried out is no longer known');
  if (ts > notAfterMs) return refused('wrong_state', `the decision expired ${ts - notAfterMs} ms ago; vote again`);
  if (kind === 'task-approve' && context.version >= versionWith.approvals)
    return approveTask(context, restOf(subject, 'task:'), payload, approved.proposal);
  switch (kind) {
    case 'deployment-approve':
      return () => {};
    case 'secret-unlock':
      return unlock(context, restOf(subject, 'secret:'), payload, approved.proposal);
    case 'force':
      return endTask(context, restOf(subject, 'end-task:'), payload);
    default:
      return refused('invalid_argument', `the log doesn't carry out decisions of the kind ${kind}`);
  }
}

const restOf = (subject: string, prefix: string): string => (subject.startsWith(prefix) ? subject.slice(prefix.length) : '');

function unlock({ version, secrets, ts }: ApplyContext, name: string, payload: string, proposal: string): Effect | CommandOutcome {
  // A state from a dishonest leader may have a secret without a name, which would answer to every malformed subject.
  const secret = name === '' ? undefined : secrets.get(name);
  if (secret === undefined) return refused('not_found', `there is no secret ${JSON.stringify(name)}; the subject is secret:NAME`);
  const terms = termsOf(payload, version);
  if (terms === undefined) {
    const fields =
      version < versionWith.unlockByVersion ? '{"forMs": n}, with n' : '{"version": v, "forMs": n}, with the version of the secret, and n';
    return refused('invalid_argument', `the payload must be ${fields} from 1 to ${unlockMs.most}`);
  }
  if (terms.version !== undefined && terms.version !== secret.version)
    return refused(
      'version_mismatch',
      `the members approved version ${terms.version} of the secret, and it is at ${secret.version}; vote again`,
    );
  const untilTs = ts + terms.forMs;
  const { to, commit } = terms;
  // The members were shown one recipient.
  if (isPlain(secret) && to !== undefined)
    return refused('invalid_argument', 'the secret is in clear text, and every client could read it: the payload must name no recipient');
  if (isPlain(secret)) return () => secrets.put({ ...secret, unlockedUntilTs: untilTs });
  // JSON can escape half of a surrogate pair, which a snapshot would store as other characters.
  if (to?.length !== keyLength || (version >= versionWith.wellFormedRecipients && /\p{Cs}/u.test(to)) || commit !== commitOf(secret.value))
    return refused('invalid_argument', 'the payload must also name the public key of the recipient, "to", and the "commit" of the secret');
  if (secret.openings.length >= maxOpenings)
    return refused('overloaded', `the secret is being opened ${maxOpenings} times; try again later`);
  // A state from a dishonest leader may have an invented reader under this proposal.
  const others = secret.openings.filter((one) => one.proposal !== proposal);
  return () => secrets.put({ ...secret, openings: [...others, { proposal, to, untilTs, shares: [] }] });
}

interface Terms {
  /** Undefined before state version 2. */
  readonly version: LogIndex | undefined;
  readonly forMs: number;
  /** Only for sealed secrets: the recipient's public key, and the commitment that identifies the value. */
  readonly to: string | undefined;
  readonly commit: string | undefined;
}

/**
 * Reads what was approved, and for how long. An approval names the version, so that it unlocks no later value, which no
 * one has voted on. Before state version 2 it named none.
 */
function termsOf(payload: string, stateVersion: number): Terms | undefined {
  const isOld = stateVersion < versionWith.unlockByVersion;
  const nothing = { version: undefined, to: undefined, commit: undefined };
  if (isOld && payload === '') return { ...nothing, forMs: unlockMs.usual };
  let value: unknown;
  try {
    value = JSON.parse(payload);
  } catch {
    return undefined;
  }
  if (typeof value !== 'object' || value === null) return undefined;
  const { forMs = isOld ? undefined : unlockMs.usual, ...named }: { forMs?: unknown } = value;
  if (!isCount(forMs) || forMs > unlockMs.most) return undefined;
  if (isOld) return Object.keys(named).length === 0 ? { ...nothing, forMs } : undefined;
  const { version, to, commit, ...others }: { version?: unknown; to?: unknown; commit?: unknown } = named;
  if (!isCount(version) || !isTextOrNone(to) || !isTextOrNone(commit) || Object.keys(others).length > 0) return undefined;
  return { version, forMs, to, commit };
}

const isTextOrNone = (value: unknown): value is string | undefined => value === undefined || typeof value === 'string';

const isCount = (value: unknown): value is number => typeof value === 'number' && Number.isSafeInteger(value) && value >= 1;

function approveTask(context: ApplyContext, id: string, payload: string, proposal: string): Effect | CommandOutcome {
  const task = isTaskId(id) ? context.tasks.record(taskId(id)) : undefined;
  if (task === undefined) return unknownTask(id);
  if (task.state !== 'blocked' || task.extras?.asked === undefined) return wrongState(task);
  const wanted = approvalPayload(task);
  if (payload !== wanted) return refused('version_mismatch', `the payload must be ${wanted}; vote again`);
  return () => approve(context, task, `vote ${proposal}`);
}

/** Ends a task regardless of its holder. The holder's later commands carry a stale fence. */
function endTask(context: ApplyContext, id: string, payload: string): Effect | CommandOutcome {
  const task = isTaskId(id) ? context.tasks.record(taskId(id)) : undefined;
  if (task === undefined) return unknownTask(id);
  if (isTerminal(task.state)) return wrongState(task);
  if (context.version >= versionWith.forceByIndex && !mayForce(payload, task))
    return refused('version_mismatch', `the taskIndex of the approval is not that of the last submission or retry of ${id}; vote again`);
  return () => end(context, task, 'cancelled', { cancelReason: 'client' }, 'forced');
}
