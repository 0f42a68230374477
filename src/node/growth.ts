import type { Command } from '../state/commands.ts';

/** It adds to the state, and finishes no work. */
const data = 1;
/** It adds to the state, but is needed to finish work. So it may use half of the space that is kept free. */
const work = 2;
/** It frees room, or all commands of its kind together add little. It is never refused. */
const little = undefined;

/** A new command doesn't compile until it is listed here. */
const growth: Readonly<Record<Command['op'], 1 | 2 | undefined>> = {
  PutKey: data,
  TransactKeys: data,
  PutSecret: data,
  SealSecret: data,
  SubmitTask: data,
  SubmitTasks: data,
  SendMessage: data,
  PutQueue: data,
  PutSchedule: data,
  FireSchedule: data,
  RegisterAgent: work,
  CompleteTask: work,
  RetryTask: work,
  OpenGate: work,
  CheckpointTask: work,
  CheckpointSeat: work,
  ReservePaths: work,
  TakeTask: work,
  AgentsDown: little,
  AskChange: little,
  AskDecision: little,
  AssignTasks: little,
  AuditState: little,
  CancelAck: little,
  CancelTask: little,
  CreateToken: little,
  DeleteKey: little,
  DeleteQueue: little,
  DeleteSchedule: little,
  DeleteSecret: little,
  DeregisterAgent: little,
  DrainAgent: little,
  ExpireKeys: little,
  ExpireLeases: little,
  FailTask: little,
  ForgetMember: little,
  HandShare: little,
  JoinMember: little,
  MoveSeat: little,
  NameHeirs: little,
  OpenSession: little,
  PurgeTask: little,
  PutAutopilot: little,
  PutHandleKey: little,
  PutJoinToken: little,
  RevokeJoinTokens: little,
  PutLayout: little,
  PutMember: little,
  PutRoutes: little,
  PutSealKey: little,
  ReadMessages: little,
  ReceiveTasks: little,
  RecordExchange: little,
  ReleaseReservation: little,
  ReleaseTask: little,
  ReportCopy: little,
  BeginRequest: little,
  BeginTerm: little,
  ReportUsage: little,
  RequeueTasks: little,
  RevokeToken: little,
  RevokeAllTokens: little,
  SetStateVersion: little,
  SplitShare: little,
  StartTask: little,
  TakeShare: little,
  Tick: little,
};

/** Enough to pause a queue or to change its limits. */
const maxShortPatch = 200;

/** The shortage of disk space or memory from which on a node refuses the command; undefined if it never does. */
export function refusedFrom(command: Command): 1 | 2 | undefined {
  if (command.op === 'TransactKeys' && command.changes.every(({ value }) => value === undefined)) return little;
  if (command.op === 'PutQueue' && command.patch.length <= maxShortPatch) return little;
  if (command.op === 'OpenGate' && !command.open) return little;
  return growth[command.op];
}
