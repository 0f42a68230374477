import { assert, defined } from '../core/assert.ts';
import { failure, type Failure } from '../core/errors.ts';
import type { AgentId } from '../core/ids.ts';
import type { CellNames, CommandSender, Growth, JsonInput } from './facts.ts';
import type { Machine, CommandOutcome } from './machine.ts';
import type { CommandType } from './command.ts';
import { agentsDown } from './commands/agents-down.ts';
import { askChange } from './commands/ask-change.ts';
import { askDecision } from './commands/ask-decision.ts';
import { assignTasks } from './commands/assign-tasks.ts';
import { auditState } from './commands/audit-state.ts';
import { beginRequest } from './commands/begin-request.ts';
import { beginTerm } from './commands/begin-term.ts';
import { cancelAck } from './commands/cancel-ack.ts';
import { cancelTask } from './commands/cancel-task.ts';
import { checkpointSeat } from './commands/checkpoint-seat.ts';
import { checkpointTask } from './commands/checkpoint-task.ts';
import { completeTask } from './commands/complete-task.ts';
import { createToken } from './commands/create-token.ts';
import { deleteKey } from './commands/delete-key.ts';
import { deleteQueue } from './commands/delete-queue.ts';
import { deleteSchedule } from './commands/delete-schedule.ts';
import { deleteSecret } from './commands/delete-secret.ts';
import { deregisterAgent } from './commands/deregister-agent.ts';
import { drainAgent } from './commands/drain-agent.ts';
import { expireKeys } from './commands/expire-keys.ts';
import { expireLeases } from './commands/expire-leases.ts';
import { failTask } from './commands/fail-task.ts';
import { fireSchedule } from './commands/fire-schedule.ts';
import { forgetMember } from './commands/forget-member.ts';
import { handShare } from './commands/hand-share.ts';
import { joinMember } from './commands/join-member.ts';
import { moveSeat } from './commands/move-seat.ts';
import { nameHeirs } from './commands/name-heirs.ts';
import { openGate } from './commands/open-gate.ts';
import { openSession } from './commands/open-session.ts';
import { purgeTask } from './commands/purge-task.ts';
import { putAutopilot } from './commands/put-autopilot.ts';
import { putHandleKey } from './commands/put-handle-key.ts';
import { putJoinToken } from './commands/put-join-token.ts';
import { putKey } from './commands/put-key.ts';
import { putLayout } from './commands/put-layout.ts';
import { putMember } from './commands/put-member.ts';
import { putQueue } from './commands/put-queue.ts';
import { putRoutes } from './commands/put-routes.ts';
import { putSchedule } from './commands/put-schedule.ts';
import { putSealKey } from './commands/put-seal-key.ts';
import { putSecret } from './commands/put-secret.ts';
import { readMessages } from './commands/read-messages.ts';
import { receiveTasks } from './commands/receive-tasks.ts';
import { recordExchange } from './commands/record-exchange.ts';
import { registerAgent } from './commands/register-agent.ts';
import { releaseReservation } from './commands/release-reservation.ts';
import { releaseTask } from './commands/release-task.ts';
import { reportCopy } from './commands/report-copy.ts';
import { reportUsage } from './commands/report-usage.ts';
import { requeueTasks } from './commands/requeue-tasks.ts';
import { reservePaths } from './commands/reserve-paths.ts';
import { retryTask } from './commands/retry-task.ts';
import { revokeAllTokens } from './commands/revoke-all-tokens.ts';
import { revokeToken } from './commands/revoke-token.ts';
import { revokeJoinTokens } from './commands/revoke-join-tokens.ts';
import { sealSecret } from './commands/seal-secret.ts';
import { sendMessage } from './commands/send-message.ts';
import { setStateVersion } from './commands/set-state-version.ts';
import { splitShare } from './commands/split-share.ts';
import { startTask } from './commands/start-task.ts';
import { submitTask } from './commands/submit-task.ts';
import { submitTasks } from './commands/submit-tasks.ts';
import { takeShare } from './commands/take-share.ts';
import { takeTask } from './commands/take-task.ts';
import { tick } from './commands/tick.ts';
import { transactKeys } from './commands/transact-keys.ts';
import { described, Flaw } from './field.ts';
import type { StepTables } from './steps.ts';
import type { Subject } from './subject.ts';
import { newestVersion, upgradeNeeded } from './versions.ts';
import type { Submission } from './work-fields.ts';

/** All that the log can hold. A new command is a file and a line here. */
const types = [
  openSession,
  putKey,
  deleteKey,
  registerAgent,
  drainAgent,
  deregisterAgent,
  submitTask,
  cancelTask,
  retryTask,
  startTask,
  checkpointTask,
  completeTask,
  failTask,
  releaseTask,
  cancelAck,
  assignTasks,
  expireLeases,
  expireKeys,
  agentsDown,
  tick,
  putMember,
  putLayout,
  putAutopilot,
  recordExchange,
  beginTerm,
  forgetMember,
  putJoinToken,
  revokeJoinTokens,
  joinMember,
  putSecret,
  deleteSecret,
  purgeTask,
  setStateVersion,
  auditState,
  transactKeys,
  requeueTasks,
  receiveTasks,
  createToken,
  revokeToken,
  revokeAllTokens,
  putSealKey,
  sealSecret,
  handShare,
  splitShare,
  takeShare,
  askChange,
  askDecision,
  submitTasks,
  putQueue,
  deleteQueue,
  putRoutes,
  openGate,
  takeTask,
  reportUsage,
  moveSeat,
  nameHeirs,
  checkpointSeat,
  putSchedule,
  deleteSchedule,
  fireSchedule,
  sendMessage,
  readMessages,
  reservePaths,
  releaseReservation,
  putHandleKey,
  reportCopy,
  beginRequest,
] as const;

type In<Type> = Type extends CommandType<string, infer One> ? One : never;
export type Command = In<(typeof types)[number]>;
/** The command with this name. */
export type CommandOf<Op extends Command['op']> = Extract<Command, { readonly op: Op }>;

/**
 * A command as the log holds it. Session 0 is for the leader's own commands, which fences and generations protect from
 * repeats. The client has received the results of all its commands with `seq` <= `acked`, so they may be forgotten.
 */
export interface SessionCommand {
  readonly session: number;
  /** Starts at 1 and rises by 1 with each command of the session. */
  readonly seq: number;
  readonly acked: number;
  /** Key set by an HTTP client. A repeat with the same key gets the first answer, in any session. */
  readonly idempotencyKey: string | undefined;
  /**
   * The token that gave the command, for commands that a node sends in its own session. A client's session belongs to
   * the token that opened it.
   */
  readonly by?: string | undefined;
  readonly command: Command;
  /** Checksum of its bytes in the log, without `acked`. It tells a repeat from another command with the same number. */
  readonly checksum?: number;
}

export const commandNames: readonly Command['op'][] = types.map(({ op }) => op);

const byOp = new Map<string, CommandType>(types.map((type) => [type.op, type]));
const byNumber = new Map<unknown, CommandType<string, Command>>(types.map((type) => [type.number, type]));
assert(byNumber.size === types.length, 'every command has a number of its own');

const typeOf = ({ op }: Pick<Command, 'op'>): CommandType => defined(byOp.get(op), 'every command is in the list');

// The facts of a command. `facts.ts` says what each means.

export const growthOf = (command: Command): Growth => typeOf(command).growth(command);
export const subjectOf = (command: Command): Subject => typeOf(command).subject(command);
export const cellNamesOf = (command: Command): CellNames => typeOf(command).cell(command);
export const senderOf = (command: Command): CommandSender => typeOf(command).sender;
export const streamScopeOf = (command: Pick<Command, 'op'>): CommandType['streamScope'] => typeOf(command).streamScope;
export const isQuick = (command: Command): boolean => typeOf(command).isQuick;
export const stepsToApply = (command: Command, state: StepTables): number => typeOf(command).steps(command, state);
export const jsonOfCommand = (command: Command): JsonInput | undefined => typeOf(command).json(command);
export const submissionsIn = (command: Command): readonly Submission[] => typeOf(command).submissions(command);
export const auditedOf = (command: Command): object => typeOf(command).audited(command);
export const unseatedBy = (command: Command, state: Pick<StepTables, 'tasks'>): readonly (AgentId | undefined)[] =>
  typeOf(command).unseats(command, state);

/** The refusal of a client's command that fails its `check`. */
export function inputRefusal(command: Command): Failure | undefined {
  const flaw = typeOf(command).check(command);
  return flaw === undefined ? undefined : failure('invalid_argument', flaw);
}

/** True for the leader's own decisions, which no other node and no client may propose at this state version. */
export function isLeadersCommand(command: Command, version: number): boolean {
  const sender = senderOf(command);
  return typeof sender === 'object' ? sender.leaderSince <= version : sender === 'leader';
}

/** Executes one command. Every command has a result; a rejected one changes nothing but the list of orphans. */
export const execute = (machine: Machine, command: Command): CommandOutcome => typeOf(command).apply(machine, command);

/** Equal for two copies of the same request. */
export const fingerprint = (command: Command): string => typeOf(command).fingerprint(command);

/** Appends the command's number and fields in the log's layout. */
export function writeCommand(command: Command, to: unknown[] = []): readonly unknown[] {
  typeOf(command).write(command, to);
  return to;
}

/** True if the command with this number can't have been written by a later release, with so many fields. */
export const isOfThisRelease = (number: number, fields: number): boolean =>
  number !== setStateVersion.number && fields <= (byNumber.get(number)?.size ?? -1);

/** Reads a command from position `at` on. The input is untrusted. */
export function readCommand(values: readonly unknown[], at: number): Command | Flaw {
  return (
    byNumber.get(values[at])?.read(values, at + 1) ??
    new Flaw(`this release has no command ${described(values[at])}`, Number.isSafeInteger(values[at]))
  );
}

/**
 * Reason why a command of this process must not enter the log: it exceeds a limit, or not all members know it. After
 * that, no client would be told.
 */
export function refusalOf(command: Command, version: number): Failure | undefined {
  const read = readCommand(writeCommand(command), 0);
  return read instanceof Flaw ? failure('invalid_argument', read.detail) : notYetKnown(command, version);
}

/**
 * Reason to reject a command at this state version, if not all members know it. `size`: its number of fields, if
 * another program has encoded it.
 */
export function notYetKnown(command: Command, version: number, size?: number): Failure | undefined {
  if (version >= newestVersion) return undefined;
  const type = typeOf(command);
  const needed = Math.max(type.versionOf(command), size === undefined ? 1 : type.versionOfSize(size));
  return needed > version ? upgradeNeeded(command.op, needed, version) : undefined;
}
