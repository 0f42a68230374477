import { assert, defined } from '../core/assert.ts';
import { failure, type Failure } from '../core/errors.ts';
import type { AgentId } from '../core/ids.ts';
import { moveMember } from './commands/move-member.ts';
import { admitMachine } from './commands/admit-machine.ts';
import { noteLanding } from './commands/note-landing.ts';
import { pickAnswer } from './commands/pick-answer.ts';
import { putBatchBudget } from './commands/put-batch-budget.ts';
import { bindTask } from './commands/bind-task.ts';
import { moveSource } from './commands/move-source.ts';
import { putTaskBudget } from './commands/put-task-budget.ts';
import { reportBaseFailure } from './commands/report-base-failure.ts';
import { reviewChange } from './commands/review-change.ts';
import { reviveRows } from './commands/revive-rows.ts';
import { rewindTask } from './commands/rewind-task.ts';
import { settleFailure } from './commands/settle-failure.ts';
import { saveCheckpoint } from './commands/save-checkpoint.ts';
import { failStep } from './commands/fail-step.ts';
import { saveCleanUp } from './commands/save-clean-up.ts';
import { saveStep } from './commands/save-step.ts';
import { signalTask } from './commands/signal-task.ts';
import { spawnTasks } from './commands/spawn-tasks.ts';
import { steerBatch } from './commands/steer-batch.ts';
import { submitRows } from './commands/submit-rows.ts';
import { openWaits } from './commands/open-waits.ts';
import { suspendTask } from './commands/suspend-task.ts';
import { waitTask } from './commands/wait-task.ts';
import { extendAttempts } from './commands/extend-attempts.ts';
import { wakeAgent } from './commands/wake-agent.ts';
import type { CellNames, CommandSender, Growth, JsonInput } from './facts.ts';
import type { ApplyContext, CommandOutcome } from './apply-context.ts';
import { batchCodec, type BatchOf } from './batch.ts';
import type { CommandCodec, CommandType } from './command.ts';
import { agentsDown } from './commands/agents-down.ts';
import { askChange } from './commands/ask-change.ts';
import { askDecision } from './commands/ask-decision.ts';
import { assignTasks } from './commands/assign-tasks.ts';
import { attachFile } from './commands/attach-file.ts';
import { auditState } from './commands/audit-state.ts';
import { beginRequest } from './commands/begin-request.ts';
import { beginTerm } from './commands/begin-term.ts';
import { cancelAck } from './commands/cancel-ack.ts';
import { breakLock } from './commands/break-lock.ts';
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
import { eraseTasks } from './commands/erase-tasks.ts';
import { expireKeys } from './commands/expire-keys.ts';
import { expireLeases } from './commands/expire-leases.ts';
import { expireTickets } from './commands/expire-tickets.ts';
import { failTask } from './commands/fail-task.ts';
import { fireSchedule } from './commands/fire-schedule.ts';
import { forgetMember } from './commands/forget-member.ts';
import { handShare } from './commands/hand-share.ts';
import { joinMember } from './commands/join-member.ts';
import { keepOutput } from './commands/keep-output.ts';
import { moveSeat } from './commands/move-seat.ts';
import { nameHeirs } from './commands/name-heirs.ts';
import { dropVote } from './commands/drop-vote.ts';
import { openVote } from './commands/open-vote.ts';
import { proposeVote } from './commands/propose-vote.ts';
import { openGate } from './commands/open-gate.ts';
import { openSession } from './commands/open-session.ts';
import { pauseSchedule } from './commands/pause-schedule.ts';
import { purgeTask } from './commands/purge-task.ts';
import { deleteNotifier } from './commands/delete-notifier.ts';
import { noteNotification } from './commands/note-notification.ts';
import { putNotifier } from './commands/put-notifier.ts';
import { putAutopilot } from './commands/put-autopilot.ts';
import { putHandleKey } from './commands/put-handle-key.ts';
import { putHistory } from './commands/put-history.ts';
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
import { returnTicket } from './commands/return-ticket.ts';
import { revokeAllTokens } from './commands/revoke-all-tokens.ts';
import { revokeMachine } from './commands/revoke-machine.ts';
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
import { takeTicket } from './commands/take-ticket.ts';
import { tick } from './commands/tick.ts';
import { transactKeys } from './commands/transact-keys.ts';
import { described, Flaw } from './field.ts';
import { type StepTables, taskSteps } from './steps.ts';
import type { Subject } from './subject.ts';
import { newestVersion, upgradeNeeded } from './versions.ts';
import type { Submission } from './work-fields.ts';

/** All that the log can hold, singly or in a batch. A new command is a file and a line here. */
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
  saveStep,
  failStep,
  saveCleanUp,
  saveCheckpoint,
  spawnTasks,
  waitTask,
  openWaits,
  suspendTask,
  signalTask,
  putTaskBudget,
  pickAnswer,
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
  moveMember,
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
  putHistory,
  eraseTasks,
  setStateVersion,
  auditState,
  transactKeys,
  requeueTasks,
  receiveTasks,
  createToken,
  revokeToken,
  revokeAllTokens,
  revokeMachine,
  admitMachine,
  putSealKey,
  sealSecret,
  handShare,
  splitShare,
  takeShare,
  askChange,
  askDecision,
  submitTasks,
  submitRows,
  reviveRows,
  rewindTask,
  putBatchBudget,
  bindTask,
  reportBaseFailure,
  moveSource,
  steerBatch,
  putQueue,
  deleteQueue,
  putRoutes,
  openGate,
  takeTask,
  reportUsage,
  keepOutput,
  attachFile,
  reviewChange,
  settleFailure,
  noteLanding,
  putNotifier,
  deleteNotifier,
  noteNotification,
  moveSeat,
  nameHeirs,
  checkpointSeat,
  putSchedule,
  deleteSchedule,
  pauseSchedule,
  wakeAgent,
  extendAttempts,
  fireSchedule,
  sendMessage,
  readMessages,
  reservePaths,
  releaseReservation,
  putHandleKey,
  reportCopy,
  beginRequest,
  takeTicket,
  returnTicket,
  expireTickets,
  breakLock,
  openVote,
  proposeVote,
  dropVote,
] as const;

type In<Type> = Type extends CommandType<string, infer One> ? One : never;
export type SingleCommand = In<(typeof types)[number]>;
export type Batch = BatchOf<SingleCommand>;
export type Command = SingleCommand | Batch;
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

const batch = batchCodec<SingleCommand>(types);
const codecs = [...types, batch];

export const commandNames: readonly Command['op'][] = codecs.map(({ op }) => op);

const byOp = new Map<string, CommandType>(types.map((type) => [type.op, type]));
const byNumber = new Map<unknown, CommandCodec<string, Command>>(codecs.map((codec) => [codec.number, codec]));
assert(byNumber.size === codecs.length, 'every command has a number of its own');

const typeOf = ({ op }: Pick<SingleCommand, 'op'>): CommandType => defined(byOp.get(op), 'every command is in the list');
const codecOf = (command: Command): CommandCodec => (command.op === 'Batch' ? batch : typeOf(command));

/** The commands of a batch, or else the command itself. */
export const commandsIn = (command: Command): readonly SingleCommand[] => (command.op === 'Batch' ? command.commands : [command]);

/** The first of those. All have its kind. */
export const firstIn = (command: Command): SingleCommand =>
  command.op === 'Batch' ? defined(command.commands[0], 'no batch is empty') : command;

// The facts of a command. `facts.ts` says what each means. A batch has none of its own.

export const subjectOf = (command: SingleCommand): Subject => typeOf(command).subject(command);
export const cellNamesOf = (command: SingleCommand): CellNames => typeOf(command).cell(command);
export const streamScopeOf = (command: Pick<SingleCommand, 'op'>): CommandType['streamScope'] => typeOf(command).streamScope;
export const jsonOfCommand = (command: SingleCommand): JsonInput | undefined => typeOf(command).json(command);
export const submissionsIn = (command: SingleCommand): readonly Submission[] => typeOf(command).submissions(command);
export const auditedOf = (command: SingleCommand): object => typeOf(command).audited(command);
export const batchTargetOf = (command: SingleCommand): string | undefined => typeOf(command).batch?.target(command);
export const senderOf = (command: Command): CommandSender => typeOf(firstIn(command)).sender;
export const isQuick = (command: Command): boolean => command.op !== 'Batch' && typeOf(command).isQuick;
export const growthOf = (command: Command): Growth =>
  command.op === 'Batch' ? growthOf(firstIn(command)) : typeOf(command).growth(command);

/** No batch frees a seat, because the next holder's fence needs an index of its own. */
export const unseatedBy = (command: Command, state: Pick<StepTables, 'tasks'>): readonly (AgentId | undefined)[] =>
  command.op === 'Batch' ? [] : typeOf(command).unseats(command, state);

export function stepsToApply(command: Command, state: StepTables): number {
  if (command.op !== 'Batch') return typeOf(command).steps(command, state);
  const type = typeOf(firstIn(command));
  let steps = 0;
  for (const each of command.commands) steps += taskSteps + type.steps(each, state);
  return steps;
}

/** The refusal of a client's command that fails its `check`, or of a batch with such a command. */
export function inputRefusal(command: Command): Failure | undefined {
  const type = typeOf(firstIn(command));
  for (const each of commandsIn(command)) {
    const flaw = type.check(each);
    if (flaw !== undefined) return failure('invalid_argument', flaw);
  }
  return undefined;
}

/** True for the leader's own decisions, which no other node and no client may propose at this state version. */
export function isLeadersCommand(command: Command, version: number): boolean {
  const sender = senderOf(command);
  return typeof sender === 'object' ? sender.leaderSince <= version : sender === 'leader';
}

/** Executes one command. Every command has a result; a rejected one changes nothing but the list of orphans. */
export const execute = (context: ApplyContext, command: SingleCommand): CommandOutcome => typeOf(command).apply(context, command);

/** Executes commands of one kind, one after the other. */
export const executeRun = (context: ApplyContext, run: readonly SingleCommand[]): readonly CommandOutcome[] =>
  run[0] === undefined ? [] : typeOf(run[0]).applyRun(context, run);

/** Equal for two copies of the same request. */
export const fingerprint = (command: SingleCommand): string => typeOf(command).fingerprint(command);

/** Appends the command's number and fields in the log's layout. */
export function writeCommand(command: Command, to: unknown[] = []): readonly unknown[] {
  codecOf(command).write(command, to);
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
  const type = codecOf(command);
  const needed = Math.max(type.versionOf(command), size === undefined ? 1 : type.versionOfSize(size));
  return needed > version ? upgradeNeeded(command.op, needed, version) : undefined;
}
