import { expect } from 'chai';
import * as fc from 'fast-check';
import { rowsLike } from '../../sim/drill/rows.ts';
import { agentId, nodeId, taskId } from '../../src/core/ids.ts';
import { isRepositoryCapability } from '../../src/core/source.ts';
import { restoreForeign } from '../../src/replica/liars/contradictions.ts';
import type { Command, SessionCommand, SingleCommand } from '../../src/state/commands.ts';
import type { CommandResult } from '../../src/state/results.ts';
import type { SnapshotRecord } from '../../src/state/snapshot/snapshot-fields.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import type { StateLimits } from '../../src/tasks/limits.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import { capacityOf } from '../../src/registry/agent.ts';
import { ClusterState } from '../../src/state/state.ts';
import { isTerminal, type Task, type TaskState } from '../../src/tasks/task.ts';
import { registration, startTs, submission, tokenCreation, revival } from '../support/state/log.ts';
import { openingOf, proposalNumber } from '../support/state/logged-votes.ts';

// Small limits, so that random logs reach all of them.
const limits: Partial<StateLimits> = {
  maxTasks: 5,
  maxTerminal: 3,
  retentionMs: 40_000,
  maxPurgedIds: 2,
  purgedIdsMs: 60_000,
  maxOrphans: 2,
  maxAgents: 3,
  maxSessions: 2,
  maxSessionResults: 3,
  maxResults: 7,
  sessionTtlMs: 50_000,
  maxKeys: 3,
  maxIdempotencyKeys: 2,
  idempotencyMs: 30_000,
  maxUnread: 2,
  maxSenderText: 2000,
  messageMs: 45_000,
  downAgentMs: 30_000,
  maxMovesPerTick: 2,
};

/**
 * A step of a random history. Names and numbers are resolved against the current state, so that many steps make sense.
 */
interface Step {
  readonly op: SingleCommand['op'] | 'Schedule';
  readonly task: number;
  readonly agent: number;
  /** Difference from the task's current fence: mostly 0. */
  readonly fenceOff: number;
  readonly bit: boolean;
  readonly small: number;
  readonly laterMs: number;
  readonly session: number;
  readonly seq: number;
  readonly acked: number;
  readonly key: string | undefined;
}

const ops: readonly Step['op'][] = [
  'PutLayout',
  'PutAutopilot',
  'RecordExchange',
  'BeginTerm',
  'OpenSession',
  'PutKey',
  'DeleteKey',
  'TransactKeys',
  'PauseSchedule',
  'WakeAgent',
  'KeepOutput',
  'ReviewChange',
  'SettleFailure',
  'AttachFile',
  'PutSecret',
  'SealSecret',
  'HandShare',
  'SplitShare',
  'TakeShare',
  'PutSealKey',
  'DeleteSecret',
  'CreateToken',
  'AdmitMachine',
  'RevokeToken',
  'RevokeMachine',
  'RegisterAgent',
  'RegisterAgent',
  'RegisterAgent',
  'DrainAgent',
  'DeregisterAgent',
  'SubmitTask',
  'SubmitTask',
  'SubmitTask',
  'CancelTask',
  'RetryTask',
  'RetryTask',
  'PurgeTask',
  'PutHistory',
  'EraseTasks',
  'SubmitRows',
  'ReviveRows',
  'RewindTask',
  'PutBatchBudget',
  'BindTask',
  'ReportBaseFailure',
  'NoteLanding',
  'PutNotifier',
  'DeleteNotifier',
  'NoteNotification',
  'MoveSource',
  'SteerBatch',
  'PutMember',
  'MoveMember',
  'PutJoinToken',
  'RevokeJoinTokens',
  'JoinMember',
  'ForgetMember',
  'StartTask',
  'CheckpointTask',
  'SaveStep',
  'SaveCheckpoint',
  'FailStep',
  'SaveCleanUp',
  'SpawnTasks',
  'WaitTask',
  'OpenWaits',
  'SuspendTask',
  'SignalTask',
  'PutTaskBudget',
  'PickAnswer',
  'CompleteTask',
  'FailTask',
  'FailTask',
  'ReleaseTask',
  'CancelAck',
  'AssignTasks',
  'AssignTasks',
  'Schedule',
  'Schedule',
  'ExpireLeases',
  'ExtendAttempts',
  'ExpireKeys',
  'RequeueTasks',
  'ReceiveTasks',
  'SendMessage',
  'ReadMessages',
  'ReservePaths',
  'ReleaseReservation',
  'TakeTicket',
  'ReturnTicket',
  'ExpireTickets',
  'BreakLock',
  'OpenVote',
  'ProposeVote',
  'DropVote',
  'PutHandleKey',
  'ReportCopy',
  'BeginRequest',
  'NameHeirs',
  'AgentsDown',
  'Tick',
  'Tick',
];

const steps: fc.Arbitrary<Step> = fc.record({
  op: fc.constantFrom(...ops),
  task: fc.nat(7),
  agent: fc.nat(2),
  fenceOff: fc.constantFrom(0, 0, 0, 0, 0, -1, 65_536),
  bit: fc.boolean(),
  small: fc.nat(9),
  laterMs: fc.constantFrom(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 100, 1_000, 1_000, 10_000, 35_000),
  session: fc.nat(2),
  seq: fc.integer({ min: 1, max: 6 }),
  acked: fc.nat(3),
  key: fc.option(fc.constantFrom('x', 'y', 'z'), { nil: undefined, freq: 12 }),
});

const taskOf = (step: Step) => taskId(`t${step.task}`);
const agentOf = (step: Step) => agentId(`a${step.agent}`);

const queueOf = (step: Step): string => (step.agent % 2 === 0 ? 'default' : 'q');

const patches = [
  { maxRunning: 1, dead: { keep: 1, forMs: 5000 } },
  { maxRunning: null, rate: { count: 1, perMs: 700 } },
  { budget: { perMs: 9000, units: { usd: { limit: 3, reserve: 0.5 } } }, breaker: { failures: 1, openMs: 900 } },
  { rate: null, budget: null, maxWaiting: 4, intake: { count: 3, perMs: 100 } },
];

/** A task with gates. */
function workSubmission({ task, small, bit, agent }: Step) {
  const after = task === 0 ? undefined : [taskId(`t${task - 1}`)];
  const gates = [
    { after, afterFailure: 'cancel' },
    { after, key: 'k', inOrder: bit },
    { approval: 'person' },
    { key: 'k' },
    { after },
  ] as const;
  return submission({
    task: taskId(`t${task}`),
    options: { ...gates[(small + agent) % gates.length], labels: { tenant: `${agent}` }, correlation: 'c' },
  });
}

function commandOf(step: Step, state: ClusterState): Command {
  // Most commands of an agent are about a task that is held.
  const held = [...state.tasks.held()];
  const task = (step.small > 1 ? held[step.task % Math.max(1, held.length)]?.id : undefined) ?? taskOf(step);
  const agent = agentOf(step);
  const fence = Math.max(0, (state.tasks.get(task)?.fence ?? 0) + step.fenceOff);
  const generation = (state.registry.get(agent)?.generation ?? 0) + (step.small === 0 ? 1 : 0);
  switch (step.op) {
    case 'OpenSession':
      return { op: step.op, nonce: `n${step.small}` };
    case 'PutKey':
      return {
        op: step.op,
        key: `k${step.task}`,
        value: `v${step.small}`,
        ifVersion: step.bit ? undefined : (state.keys.get(`k${step.task}`)?.version ?? 0),
        ttlMs: step.small > 1 ? 1000 : undefined,
      };
    case 'ExpireKeys':
      return {
        op: step.op,
        expired: [{ key: `k${step.task}`, version: (state.keys.get(`k${step.task}`)?.version ?? 1) + Number(step.bit) }],
      };
    case 'DeleteKey':
      return { op: step.op, key: `k${step.task}`, ifVersion: undefined };
    case 'TransactKeys':
      return {
        op: step.op,
        changes: [
          { key: `k${step.task}`, value: `v${step.small}`, delete: false, ifVersion: undefined },
          {
            key: `k${step.task + 1}`,
            value: undefined,
            delete: step.bit,
            ifVersion: state.keys.get(`k${step.task + 1}`)?.version,
          },
        ],
      };
    case 'PutSecret':
      return { op: step.op, name: `s${step.task}`, value: `v${step.small}` };
    case 'SealSecret': {
      const commit = `${step.small}`.repeat(43);
      const shares = ['n1', 'n2'].map((node) => ({ node: nodeId(node), generation: 1, sealed: 's' }));
      const after = state.secrets.get(`s${step.task}`)?.version ?? 0;
      return { op: step.op, name: `s${step.task}`, after, commits: [commit, commit], ciphertext: 'x', shares };
    }
    case 'HandShare':
      return { op: step.op, name: `s${step.task}`, proposal: 'p', node: nodeId('n1'), sealed: 's', signature: 's' };
    case 'SplitShare':
      return { op: step.op, name: `s${step.task}`, node: nodeId('n1'), commits: [], shares: [], signature: 's' };
    case 'TakeShare':
      return { op: step.op, name: `s${step.task}`, node: nodeId('n1'), from: ['n1'], commits: [], sealed: 's', signature: 's' };
    case 'PutSealKey':
      return { op: step.op, node: nodeId(`n${step.task}`), generation: 1 + step.small, key: 'k'.repeat(43), signature: 's' };
    case 'DeleteSecret':
      return { op: step.op, name: `s${step.task}` };
    case 'CreateToken':
      return tokenCreation({ token: `k${step.small}`, ttlMs: step.bit ? 1_000 : undefined });
    case 'AdmitMachine':
      return {
        op: step.op,
        machine: 'desk',
        token: `k${step.small}`,
        hash: 'd'.repeat(64),
        scopes: ['work'],
        invitation: undefined,
        joinHash: undefined,
      };
    case 'RevokeMachine':
      return { op: step.op, machine: 'desk' };
    case 'RevokeAllTokens':
    case 'RevokeToken':
      return step.bit && step.small === 0 ? { op: 'RevokeAllTokens' } : { op: 'RevokeToken', token: `k${step.small}` };
    case 'AskChange':
      return { op: step.op, type: 'remove', node: nodeId('n1') };
    case 'AskDecision':
      return { op: step.op, subject: 'secret:db' };
    case 'SubmitRows':
      return rowsLike(submission({ task: taskId('b') }), step.bit ? (state.batches.get('b')?.submitted ?? 0) : 0, 2);
    case 'ReviveRows':
      return revival('b', 1 + step.task, 'dead', step.fenceOff);
    case 'BindTask':
      return { op: step.op, task, fence, offer: { repository: `r${step.small}`, name: 'shop', commit: 'a'.repeat(40) }, adopt: step.bit };
    case 'PutNotifier':
      return { op: step.op, kind: 'webhook', url: 'http://127.0.0.1:9/hook', secret: 'c2VjcmV0', stalledAfterMs: 300_000, test: true };
    case 'DeleteNotifier':
      return { op: step.op };
    case 'NoteNotification':
      return {
        op: step.op,
        setupIndex: step.small,
        batch: taskId('b'),
        occasion: '1 stalled 0',
        failure: step.bit ? 'no answer' : undefined,
      };
    case 'NoteLanding':
      return { op: step.op, task, fence, change: task, createdIndex: 1, queue: 'default', commit: 'a'.repeat(40), note: '{}' };
    case 'ReportBaseFailure':
      return { op: step.op, task, fence, commit: 'a'.repeat(40) };
    case 'MoveSource':
      return { op: step.op, of: step.bit ? 'batch' : 'task', id: step.bit ? taskId('b') : task, to: undefined };
    case 'RewindTask':
      return { op: step.op, task, from: 's0' };
    case 'PutBatchBudget':
      return { op: step.op, batch: taskId('b'), budget: { usd: step.small } };
    case 'SteerBatch':
      return { op: step.op, batch: taskId('b'), change: step.bit ? 'pause' : 'resume' };
    case 'SubmitTasks':
      return { op: step.op, tasks: [0, 1].map((at) => workSubmission({ ...step, task: step.task + at })) };
    case 'PutQueue':
      return {
        op: step.op,
        queue: queueOf(step),
        patch: JSON.stringify(patches[step.task % patches.length]),
        paused: step.small === 0 && step.bit,
        who: undefined,
        reason: undefined,
      };
    case 'DeleteQueue':
      return { op: step.op, queue: queueOf(step) };
    case 'PutAutopilot':
      return { op: step.op, mode: step.bit ? 'act' : undefined, replaceAfterMs: step.bit ? undefined : 9000, stableForMs: undefined };
    case 'PutHistory':
      return { op: step.op, keepMs: 3_600_000, floorTs: step.bit ? Number.MAX_SAFE_INTEGER : undefined };
    case 'EraseTasks':
      return { op: step.op, ids: [{ task: taskOf(step) }] };
    case 'BeginTerm':
      return { op: step.op, node: nodeId('n1'), name: 'node-1', term: 2 };
    case 'RecordExchange':
      return { op: step.op, old: nodeId('n1'), new: nodeId('n2') };
    case 'PutLayout':
      return { op: step.op, layout: { survive: 'zone', voters: { a: 3, b: 1 }, leaders: ['a'] }, ifVersion: step.bit ? undefined : 0 };
    case 'PutRoutes':
      return {
        op: step.op,
        rules: [{ id: 'r', when: { tenant: { re: `[0-${step.small}]` } }, to: queueOf(step), by: undefined }],
        ifVersion: undefined,
      };
    case 'OpenGate':
      return {
        op: step.op,
        task: taskOf(step),
        gate: step.bit ? 'after' : 'approval',
        open: step.small > 0,
        who: 'kim',
        reason: undefined,
      };
    case 'TakeTask':
      return { op: step.op, task: taskOf(step), agent, generation: state.registry.get(agent)?.generation ?? 0 };
    case 'ReportUsage':
      return { op: step.op, task, fence, usage: { usd: step.small / 3 } };
    case 'MoveSeat':
      return { op: step.op, group: 'g', to: agent, fence: undefined };
    case 'CheckpointSeat':
      return { op: step.op, group: 'g', fence: state.seats.get('g')?.fence ?? 0, seq: step.task, digest: 'd', ref: 'r' };
    case 'PutSchedule':
      return {
        op: step.op,
        name: 's',
        cron: '* * * * *',
        tz: 'UTC',
        overlap: step.bit ? 'skip' : 'queue',
        missed: 'last',
        tasks: [submission()],
        nextTs: state.ts,
      };
    case 'DeleteSchedule':
      return { op: step.op, schedule: 's' };
    case 'WakeAgent':
      return { op: step.op, agent };
    case 'PauseSchedule':
      return { op: step.op, schedule: 's', paused: step.bit };
    case 'SettleFailure':
      return { op: step.op, task, createdIndex: 1, endedTs: 5, queue: 'default', swarm: undefined, copies: [] };
    case 'ReviewChange':
      return {
        op: step.op,
        task,
        createdIndex: 1,
        queue: 'default',
        swarm: undefined,
        commit: 'c'.repeat(40),
        verdict: 'rejected',
        who: 'lead',
        reason: 'too wide',
        author: 'a1',
        revisions: [],
      };
    case 'KeepOutput':
      return {
        op: step.op,
        task,
        fence,
        createdIndex: state.tasks.get(task)?.createdIndex ?? 0,
        queue: 'default',
        offset: step.small,
        text: 'words',
      };
    case 'AttachFile':
      return {
        op: step.op,
        task,
        fence,
        name: `f${step.small}`,
        size: 2,
        sha256: 'ab'.repeat(32),
        offset: Number(step.bit),
        bytes: Uint8Array.of(1),
      };
    case 'FireSchedule': {
      const atTs = state.schedules.get('s')?.nextTs ?? 0;
      return { op: step.op, schedule: 's', atTs, dateTs: atTs, nextTs: atTs + 60_000 };
    }
    case 'SendMessage':
      return { op: step.op, kind: 'agent', to: agent, from: agentId(`a${step.task % 2}`), text: 'hello', task: undefined };
    case 'ReadMessages':
      return { op: step.op, agent, upTo: Math.max(0, state.index - 5 * step.small) };
    case 'ReservePaths':
      return { op: step.op, agent, generation, paths: [`d${step.task % 2}/*`, 'f'], ttlMs: 9000, isShared: step.bit, why: undefined };
    case 'ReleaseReservation':
      return { op: step.op, fence: state.reservations.next?.fence ?? 0 };
    case 'TakeTicket': {
      const ticket = `${step.task}`.repeat(16);
      return {
        op: step.op,
        lock: 'gpu',
        ticket,
        slots: 2,
        ttlMs: 9000,
        queues: step.bit,
        owner: agent,
        value: undefined,
        holdMs: [5000][step.small % 2],
      };
    }
    case 'ReturnTicket':
      return { op: step.op, lock: 'gpu', ticket: `${step.task}`.repeat(16) };
    case 'OpenVote':
      return { ...openingOf(`key ${step.task}`, step.small), approves: step.small === 0 ? taskId(`t${step.task}`) : undefined };
    case 'ProposeVote':
      return { op: step.op, key: `key ${step.task}`, proposal: proposalNumber(step.small) };
    case 'DropVote':
      return { op: step.op, key: `key ${step.task}` };
    case 'BreakLock':
      return { op: step.op, lock: 'gpu', upToFence: state.locks.get('gpu')?.tickets[step.small]?.fence ?? 0 };
    case 'ExpireTickets':
      return { op: step.op, expired: (state.locks.get('gpu')?.tickets ?? []).slice(0, step.small).map(({ number }) => ({ number })) };
    case 'ReportCopy':
      return { op: step.op, kind: step.small % 2 === 0 ? 'drill' : 'failure', index: step.small, stateHash: '', tookMs: 1, ageMs: 2 };
    case 'BeginRequest':
      return { op: step.op, hash: step.small };
    case 'PutHandleKey':
      return { op: step.op, hex: `${step.small}`.repeat(64) };
    case 'RegisterAgent':
      return registration({
        group: step.small > 1 ? 'g' : undefined,
        agent,
        capabilities: step.bit ? ['x', 'y', 'quorate.steps'] : ['x'],
        concurrency: 1 + (step.small % 3),
        ahead: step.bit ? step.small : undefined,
        labels: { z: '1', a: `${step.small}` },
      });
    case 'MoveMember':
      return { op: step.op, node: nodeId(`n${step.task}`), http: 'http://g:1', peer: 'g:2' };
    case 'PutMember':
      return {
        op: step.op,
        member: { nodeId: nodeId(`n${step.task}`), name: `node-${step.small}`, http: 'http://h:1', peer: 'h:2', promote: step.bit },
      };
    case 'RevokeJoinTokens':
      return { op: 'RevokeJoinTokens' };
    case 'PutJoinToken':
      return { op: step.op, hash: `h${step.small}`, ttlMs: 1000 };
    case 'JoinMember':
      return {
        op: step.op,
        tokenHash: `h${step.small}`,
        member: { nodeId: nodeId(`n${step.task}`), name: `joined-${step.task}`, http: 'http://h:1', peer: 'h:2', promote: true },
      };
    case 'ForgetMember':
      return { op: step.op, node: nodeId(`n${step.task}`) };
    case 'DrainAgent':
    case 'DeregisterAgent':
      return { op: step.op, agent };
    case 'SubmitTask':
      return submission({
        task: taskOf(step),
        digest: step.small === 9 ? 'other' : 'same',
        type: step.bit ? 'build' : 'test',
        requires: step.small % 3 === 0 ? ['y'] : [],
        priority: step.small,
        maxAttempts: 1 + (step.agent % 3),
        deadlineMs: step.small % 2 === 0 ? 15_000 : undefined,
        delayMs: step.small % 5 === 0 ? 12_000 : 0,
        backoff: { baseMs: step.bit ? 700 : 16_000, factor: 1.3, maxMs: 20_000 },
      });
    case 'CancelTask':
      return { op: step.op, task };
    case 'RetryTask':
      return { op: step.op, task: state.tasks.dead.first?.id ?? taskOf(step) };
    case 'PurgeTask':
      return { op: step.op, task: taskOf(step) };
    case 'StartTask':
    case 'ReleaseTask':
    case 'CancelAck':
      return { op: step.op, task, fence };
    case 'SaveStep':
      return { op: step.op, task, fence, usage: undefined, name: `s${step.small}`, value: `${step.bit}`, error: undefined, ms: 1 };
    case 'FailStep':
      return { op: step.op, task, fence, usage: undefined, name: `s${step.small}`, attempt: 1, error: 'busy' };
    case 'SaveCleanUp':
      return {
        op: step.op,
        task,
        fence,
        usage: undefined,
        name: 'undo',
        tasks: step.bit ? [submission({ task: taskId(`t${step.small}`) })] : [],
      };
    case 'SaveCheckpoint':
      return { op: step.op, task, fence, usage: undefined, value: '1', seq: step.small, stay: step.bit };
    case 'SpawnTasks':
      return {
        op: step.op,
        task,
        fence,
        usage: undefined,
        name: 's0',
        detached: step.bit,
        tasks: [submission({ task: taskId(`t${step.small}`) })],
      };
    case 'WaitTask':
      return {
        op: step.op,
        task,
        fence,
        usage: undefined,
        name: `s${step.small}`,
        kind: step.bit ? 'join' : 'signal',
        names: ['s0'],
        ms: 1000,
      };
    case 'OpenWaits': {
      const call = { name: `c${step.small}`, kind: 'call', names: [], ms: undefined, seen: undefined } as const;
      const waits = [call, { ...call, name: `w${step.small}`, kind: step.bit ? 'sleep' : 'signal', names: ['s0'], ms: 1000 } as const];
      return { op: step.op, task, fence, usage: undefined, waits, tasks: [submission({ task: taskId(`t${step.small}`) })] };
    }
    case 'SuspendTask':
      return { op: step.op, task, fence, usage: undefined, steps: step.small };
    case 'SignalTask':
      return { op: step.op, task, name: 's0', value: '1' };
    case 'PickAnswer':
      return { op: step.op, task, runner: task, who: undefined };
    case 'PutTaskBudget':
      return { op: step.op, task, budget: { usd: step.small } };
    case 'CheckpointTask':
      return { op: step.op, task, fence, seq: step.small, digest: 'd', ref: 'r' };
    case 'CompleteTask':
      return { op: step.op, task, fence, result: String(step.small) };
    case 'FailTask':
      return { op: step.op, task, fence, error: 'e', retryable: step.small !== 1 };
    case 'AssignTasks':
      return { op: step.op, assignments: [0, 1, 2].map((i) => ({ task: taskId(`t${(step.task + i) % 8}`), agent, generation })) };
    case 'Schedule': {
      const demand = new Map(
        Array.from(state.registry.all(), ({ id }) => [id, { slots: 2, types: step.bit ? undefined : new Set(['build']) }] as const),
      );
      const assignments = schedule(state, demand, state.ts, new Map(), 4);
      return { op: 'AssignTasks', assignments, nodes: assignments.map(() => 'n1') };
    }
    case 'ExpireLeases':
      return { op: step.op, leases: [{ task, fence }] };
    case 'ExtendAttempts':
      return { op: step.op, attempts: [{ task, fence }], pausedMs: 5000 };
    case 'RequeueTasks':
      return { op: step.op, tasks: [{ task, fence, wasSent: step.bit }] };
    case 'ReceiveTasks':
      return { op: step.op, tasks: [{ task, fence }] };
    case 'NameHeirs':
      return { op: step.op, group: 'g', heirs: [{ agent, generation }] };
    case 'AgentsDown':
      return { op: step.op, agents: [{ agent, generation }] };
    case 'Tick':
    case 'AuditState':
      return { op: step.op };
    case 'SetStateVersion':
      return { op: step.op, version: 2 };
  }
}

const leaders: readonly Command['op'][] = [
  'AssignTasks',
  'ExpireLeases',
  'ExtendAttempts',
  'AgentsDown',
  'NameHeirs',
  'Tick',
  'OpenSession',
];

interface LogEntry {
  readonly index: number;
  readonly ts: number;
  readonly entry: SessionCommand;
}

function entryOf(step: Step, state: ClusterState, index: number, ts: number): LogEntry {
  const command = commandOf(step, state);
  const sessions = Array.from(state.sessions, ({ id }) => id);
  const session = leaders.includes(command.op) || step.acked > 0 ? 0 : (sessions[step.session] ?? 0);
  return {
    index,
    ts,
    entry: {
      session,
      seq: step.seq + Math.floor(index / 10),
      acked: (step.seq % 3) + Math.floor(index / 12),
      idempotencyKey: step.key,
      command,
    },
  };
}

interface Seen {
  readonly state: TaskState;
  readonly fence: number;
  readonly result: string | undefined;
}

const fixed = (task: Task): Seen => ({ state: task.state, fence: task.fence, result: task.result });

const holders: readonly Command['op'][] = [
  'StartTask',
  'SaveStep',
  'SaveCheckpoint',
  'FailStep',
  'SaveCleanUp',
  'SpawnTasks',
  'CheckpointTask',
  'CompleteTask',
  'FailTask',
  'ReleaseTask',
  'CancelAck',
];

/**
 * Only the newest fence of a held task permits changes to it, except for a repeated completion (ARCHITECTURE.md,
 * "Invariants").
 */
function checkHolder(command: Command, index: number, result: CommandResult, before: ReadonlyMap<string, Seen>): void {
  // A result with another index is the answer to an earlier copy.
  if (!holders.includes(command.op) || !('fence' in command && 'task' in command) || !result.ok || result.index !== index) return;
  const was = before.get(command.task);
  expect(command.fence, 'T1: the fence of a holder').to.equal(was?.fence);
  const allowed = command.op === 'CompleteTask' && was?.state === 'succeeded' ? [command.result] : [undefined];
  expect(allowed).to.include(was?.result);
  if (was?.state !== 'succeeded') expect(['assigned', 'running', 'cancelling'], 'T1: only a held task has a holder').to.include(was?.state);
}

/** The other invariants of tasks, between one entry and the next. */
function check(
  state: ClusterState,
  { entry, index }: LogEntry,
  result: CommandResult,
  before: ReadonlyMap<string, Seen>,
  highest: number,
  known: ReadonlySet<string>,
): number {
  checkHolder(entry.command, index, result, before);
  let newest = highest;
  const fences = new Set<number>();
  let held = 0;
  let inQueue = 0;
  for (const task of state.tasks) {
    const was = before.get(task.id);
    if (was !== undefined && task.fence !== was.fence) {
      expect(task.fence, 'T2: a new fence is higher than every fence before').to.be.above(highest);
      expect(Math.floor(task.fence / 65_536), 'T2: a fence speaks of its entry').to.equal(index);
    }
    newest = Math.max(newest, task.fence);
    if (was !== undefined && isTerminal(was.state) && was.state !== task.state) {
      expect(entry.command.op, `T3: ${was.state} became ${task.state}`).to.equal('RetryTask');
      expect(was.state).to.not.equal('succeeded');
    }
    if (was?.result !== undefined) expect(task.result, 'T4: a result stays').to.equal(was.result);
    expect(task.result !== undefined, 'T4: a task that succeeded, and no other, has a result').to.equal(task.state === 'succeeded');
    expect(task.attempt, 'T8').to.be.at.most(task.maxAttempts);
    if (task.state === 'pending' || task.state === 'retry_wait')
      expect(task.attempt, 'T8: what waits may be tried again').to.be.below(task.maxAttempts);
    expect(task.endedTs !== undefined).to.equal(isTerminal(task.state));
    if (task.state === 'assigned' || task.state === 'running' || task.state === 'cancelling') {
      held += 1;
      expect(fences.has(task.fence), 'T1: one holder per fence').to.equal(false);
      fences.add(task.fence);
      const agent = state.registry.get(task.agent ?? agentId('none'));
      expect(agent?.generation, 'T1: the holder is registered under the generation it was given the task').to.equal(task.generation);
      expect([...state.tasks.assignedTo(agent?.id ?? agentId('none'))]).to.include(task);
      expect(agent?.load).to.be.at.most(agent === undefined ? 0 : capacityOf(agent));
      // A holder may bind its task to another repository, and then hands it on (decision 70).
      const needs = task.requires.filter((need) => task.fence !== was?.fence || !isRepositoryCapability(need));
      expect(agent?.capabilities).to.include.members(needs);
    }
  }
  for (const group of state.tasks.pending.groups()) for (const lane of group.lanes.values()) inQueue += lane.size;
  expect(inQueue, 'no more is ready than is pending').to.be.at.most(state.tasks.counts().pending);
  if (state.tasks.pending.nextDueTs() === undefined)
    expect(inQueue, 'T6: what is pending can be scheduled').to.equal(state.tasks.counts().pending);
  const loads = [...state.registry.all()].reduce((sum, agent) => sum + agent.load, 0);
  expect(loads, 'T5: the load of the agents is what is held').to.equal(held);
  expect(
    Object.values(state.tasks.counts()).reduce((sum, count) => sum + count, 0),
    'T6: one state each',
  ).to.equal(state.tasks.size);
  for (const [id, was] of before) {
    if (state.tasks.get(taskId(id)) === undefined)
      expect(isTerminal(was.state) || known.has(id), 'T6: only ended tasks are purged').to.equal(true);
  }
  return newest;
}

const throughJson = (records: Iterable<SnapshotRecord>): SnapshotRecord[] => JSON.parse(JSON.stringify([...records])) as SnapshotRecord[];

const plainStep = { task: 0, agent: 1, fenceOff: 0, bit: true, small: 2, laterMs: 0, session: 0, seq: 1, acked: 0, key: undefined };

/** Few random logs have these. */
const expiryDuringBackoff: Step[] = [
  ...(['RegisterAgent', 'SubmitTask', 'Schedule', 'FailTask'] as const).map((op) => Object.assign({ op }, plainStep)),
  { ...plainStep, op: 'Tick', laterMs: 35_000 },
];
const expiryWhileHeld: Step[] = [
  ...expiryDuringBackoff.slice(0, 3),
  { ...plainStep, op: 'Tick', laterMs: 35_000 },
  { ...plainStep, op: 'FailTask' },
];
const successDespiteCancel = (['RegisterAgent', 'SubmitTask', 'Schedule', 'CancelTask', 'CompleteTask'] as const).map(
  (op): Step => Object.assign({ op }, plainStep),
);

const retryAfterCancel = (['SubmitTask', 'CancelTask', 'RetryTask'] as const).map((op): Step => Object.assign({ op }, plainStep));

describe('tasks: invariants T1 to T8 @slow', () => {
  it('hold after every entry of random logs', async () => {
    const reached = new Set<string>();
    await fc.assert(
      fc.property(fc.array(steps, { minLength: 100, maxLength: 300, size: 'max' }), (script) => {
        const state = new ClusterState(limits);
        let ts = startTs;
        let highest = 0;
        for (const [i, step] of script.entries()) {
          ts += step.laterMs;
          const before = new Map(Array.from(state.tasks, (task) => [task.id, fixed(task)]));
          const events: StateEvent[] = [];
          const logEntry = entryOf(step, state, i + 1, ts);
          const result = state.apply(logEntry.index, logEntry.ts, logEntry.entry, events);
          // A task may end and be purged within one entry; its event still reports the end.
          const ended = new Set<string>(events.flatMap((event) => (event.kind === 'task' && isTerminal(event.state) ? [event.task] : [])));
          highest = check(state, logEntry, result, before, highest, ended);
          for (const event of events) if (event.kind === 'task') reached.add(`${before.get(event.task)?.state ?? 'none'}→${event.state}`);
        }
      }),
      { numRuns: 400, seed: 3, examples: [[expiryDuringBackoff], [expiryWhileHeld], [successDespiteCancel], [retryAfterCancel]] },
    );

    // The random logs are useful only if they cover the transitions of the table.
    const ways =
      'none→pending pending→assigned assigned→running assigned→succeeded assigned→retry_wait assigned→dead assigned→pending assigned→cancelling running→pending retry_wait→pending retry_wait→expired pending→cancelled pending→expired cancelling→succeeded cancelling→cancelled cancelling→expired dead→pending cancelled→pending expired→pending';
    for (const way of ways.split(' ')) expect([...reached], way).to.include(way);
  });

  it('T7: the same log makes the same state, results and events, also through a snapshot in its middle', async () => {
    await fc.assert(
      fc.property(fc.array(steps, { minLength: 100, maxLength: 300, size: 'max' }), fc.nat(), (script, cut) => {
        const first = new ClusterState(limits);
        const log: LogEntry[] = [];
        const outcomes: [CommandResult, StateEvent[]][] = [];
        let ts = startTs;
        for (const [i, step] of script.entries()) {
          ts += step.laterMs;
          const logEntry = entryOf(step, first, i + 1, ts);
          const events: StateEvent[] = [];
          log.push(logEntry);
          outcomes.push([first.apply(logEntry.index, logEntry.ts, logEntry.entry, events), events]);
        }

        let second = new ClusterState(limits);
        for (const [i, { index, ts: at, entry }] of log.entries()) {
          if (i === cut % log.length) {
            const hash = second.hash();
            second = restoreForeign(throughJson(second.snapshot()), limits);
            expect(second.hash()).to.equal(hash);
          }
          const events: StateEvent[] = [];
          const result = second.apply(index, at, entry, events);
          expect([result, events]).to.deep.equal(outcomes[i]);
        }

        expect(throughJson(second.snapshot())).to.deep.equal(throughJson(first.snapshot()));
        expect(second.hash()).to.equal(first.hash());
        expect(second.nextDueTs()).to.equal(first.nextDueTs());
      }),
      { numRuns: 250, seed: 2 },
    );
  });

  it('a frozen state stays as it was, however its records are taken between the commands that follow', async () => {
    await fc.assert(
      fc.property(fc.array(steps, { minLength: 50, maxLength: 200, size: 'max' }), fc.nat(), fc.nat(5), (script, cut, perStep) => {
        const state = new ClusterState(limits);
        const at = cut % script.length;
        let before: unknown;
        let frozen: ReturnType<ClusterState['freeze']> | undefined;
        const taken: unknown[] = [];
        let iterator: Iterator<unknown> | undefined;
        let ts = startTs;
        for (const [i, step] of script.entries()) {
          if (i === at) {
            before = throughJson(state.snapshot());
            frozen = state.freeze();
            iterator = frozen.records[Symbol.iterator]();
          }
          ts += step.laterMs;
          const { index, ts: stamp, entry } = entryOf(step, state, i + 1, ts);
          state.apply(index, stamp, entry, []);
          for (let n = 0; n < perStep; n++) {
            const next = iterator?.next();
            if (next !== undefined && next.done !== true) taken.push(next.value);
          }
        }
        for (let next = iterator?.next(); next !== undefined && next.done !== true; next = iterator?.next()) taken.push(next.value);
        const after = state.hash();
        frozen?.release();

        expect(JSON.parse(JSON.stringify(taken))).to.deep.equal(before);
        expect(state.hash()).to.equal(after);
      }),
      { numRuns: 250, seed: 5 },
    );
  });

  it('time-driven moves come to an end: after enough Ticks the leader has nothing due', async () => {
    await fc.assert(
      fc.property(fc.array(steps, { minLength: 20, maxLength: 80, size: 'max' }), (script) => {
        const state = new ClusterState(limits);
        let ts = startTs;
        let index = 0;
        const apply = (entry: SessionCommand): void => {
          index += 1;
          state.apply(index, ts, entry, []);
        };
        for (const step of script) {
          ts += step.laterMs;
          apply(entryOf(step, state, index + 1, ts).entry);
        }

        let ticks = 0;
        for (let due = state.nextDueTs(); due !== undefined && ticks < 500; due = state.nextDueTs(), ticks++) {
          ts = Math.max(ts, due);
          apply({ session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command: { op: 'Tick' } });
        }

        const counts = state.tasks.counts();
        expect(ticks).to.be.below(500);
        expect(counts.retry_wait + counts.succeeded + counts.dead + counts.cancelled + counts.expired).to.equal(0);
        expect([state.sessions.size, state.idempotency.size]).to.deep.equal([0, 0]);
      }),
      { numRuns: 100, seed: 3 },
    );
  });
});
