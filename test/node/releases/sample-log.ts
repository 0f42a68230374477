import { rowsLike } from '../../../sim/drill/rows.ts';
import { encodeCertificate } from '../../../src/byzantine/certificates/certificate.ts';
import { nextConfiguration, successionAction } from '../../../src/byzantine/certificates/epoch-chain.ts';
import { endOfVote, type GuardedAction } from '../../../src/byzantine/certificates/guard.ts';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import type { EpochConfiguration } from '../../../src/byzantine/epoch.ts';
import { defined } from '../../../src/core/assert.ts';
import { agentId, type LogIndex, nodeId, taskId } from '../../../src/core/ids.ts';
import { signingKey } from '../../../src/crypto/node.ts';
import { textOfBytes } from '../../../src/crypto/sealed-value.ts';
import { forLog } from '../../../src/node/votes/logged-vote-driver.ts';
import { encodeConfigurationChange } from '../../../src/raft/configuration-change.ts';
import type { Entry } from '../../../src/raft/messages.ts';
import { encodeRejoin } from '../../../src/raft/rejoin.ts';
import type { Command, CommandOf, SessionCommand } from '../../../src/state/commands.ts';
import { handedText, sealKeyText, splitText, takenText } from '../../../src/state/secrets.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { fenceOf } from '../../../src/tasks/task.ts';
import { encodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { encodeGuarded } from '../../../src/wire/guarded.ts';
import { registration, startTs, tokenCreation, revival } from '../../support/state/log.ts';
import { openingOf } from '../../support/state/logged-votes.ts';
import { settings, work } from '../../support/state/work-log.ts';
import { Electorate } from '../../support/votes/electorate.ts';
import { applyLog, fiveMembers, founding, rules, seeds } from './reading.ts';

/** With these limits the sample log also leaves a record of forgotten decisions. */
export const snapshotLimits = { maxDecisions: 1 };

const dayMs = 86_400_000;
const n1 = nodeId('node-1');

/** Numbers the entries of a log, and keeps its time and its voters. */
class Writer {
  readonly entries: Entry[] = [];
  ts = startTs;
  epoch: EpochConfiguration = founding;
  #proposerSeq = 0;

  get voters(): Electorate {
    return new Electorate(this.epoch.members.length, { seeds, configuration: this.epoch });
  }

  /** Returns the first index of the entry. */
  append(kind: Entry['kind'], data: Uint8Array, count = 1): LogIndex {
    const before = this.entries.at(-1)?.index ?? 0;
    this.entries.push({ term: 1, index: before + count, count, kind, data });
    return before + 1;
  }

  /** Appends one entry. Returns the index of its first command. */
  add(...commands: readonly (Command | SessionCommand)[]): LogIndex {
    const encoded = commands.map((one) => encodeSessionCommand('op' in one ? inSession(0, 0, one) : one));
    return this.append('command', encodeEntry(this.ts, encoded), commands.length);
  }

  enact(action: GuardedAction): void {
    const certificate = this.voters.approval(action, { proposerSeq: ++this.#proposerSeq });
    this.append('guarded', encodeGuarded({ ts: this.ts, certificate, ...action }));
  }
}

function inSession(session: number, seq: number, command: Command, idempotencyKey?: string): SessionCommand {
  return { session, seq, acked: Math.max(0, seq - 2), idempotencyKey, command };
}

const join = (agent: string, fields: Partial<CommandOf<'RegisterAgent'>> = {}): Command =>
  registration({
    agent: agentId(agent),
    capabilities: ['node'],
    swarms: ['ci'],
    concurrency: 32,
    labels: { zone: 'a', größe: 'L' },
    ...fields,
  });

/** Assigns tasks to an agent. Returns a function that gives the id and the fence of each. */
function assign(log: Writer, agent: string, generation: number, tasks: readonly string[]) {
  const assignments = tasks.map((task) => ({ task: taskId(task), agent: agentId(agent), generation }));
  const index = log.add({ op: 'AssignTasks', assignments, nodes: tasks.map(() => n1) });
  return (task: string) => ({ task: taskId(task), fence: fenceOf(index, tasks.indexOf(task)) });
}

function addKeys(log: Writer): void {
  const session = log.add({ op: 'OpenSession', nonce: 'a'.repeat(32) }, { op: 'OpenSession', nonce: 'b'.repeat(32) });
  const deletion = { op: 'DeleteKey', key: 'gone', ifVersion: undefined } as const;
  log.add(
    inSession(session, 1, { op: 'PutKey', key: 'greeting', value: 'hello – 你好 🙂', ifVersion: 0 }),
    // Rejected.
    inSession(session, 2, { op: 'PutKey', key: 'greeting', value: 'refused', ifVersion: 1 }),
    inSession(session, 3, { op: 'PutKey', key: 'gone', value: '', ifVersion: undefined }),
    inSession(session, 4, deletion, 'delete-once'),
    inSession(session, 4, deletion, 'delete-once'),
    inSession(session, 5, work('by-key'), 'submit-once'),
    inSession(session, 7, work('by-key'), 'submit-once'),
  );
  log.add(inSession(session + 1, 1, { op: 'BeginRequest', hash: 2 ** 53 - 1 }));
  const lapsing = { op: 'PutKey', value: 'v', ifVersion: undefined, ttlMs: 1000 } as const;
  const version = log.add({ ...lapsing, key: 'lapsed' }, { ...lapsing, key: 'lapsing' });
  log.add(
    { op: 'ExpireKeys', expired: [{ key: 'lapsed', version }] },
    { op: 'TransactKeys', changes: [{ key: 'pair', value: '1', delete: false, ifVersion: 0 }] },
  );
}

function addTokens(log: Writer): void {
  log.add(
    tokenCreation({ token: 'first' }),
    { op: 'RevokeAllTokens' },
    tokenCreation({ token: 'second' }),
    { op: 'RevokeToken', token: 'second' },
    tokenCreation({ scopes: ['keys', 'work'], agents: 'reviewer-*', swarm: 'ci', keys: 'design/', ttlMs: dayMs }),
    { ...inSession(0, 0, { op: 'PutKey', key: 'design/a', value: 'v', ifVersion: 0 }, 'ci/put-once'), by: 'ci' },
    { op: 'PutHandleKey', hex: 'ab'.repeat(32) },
  );
}

/** Leaves a task with every kind of entry in its logbook. */
function addSteps(log: Writer): void {
  const generation = log.add(registration({ agent: agentId('stepper'), capabilities: ['quorate.steps', 'quorate.landing'] }));
  log.add({ ...work('parent'), options: { budget: { usd: 5 } } });
  const held = { ...assign(log, 'stepper', generation, ['parent'])('parent'), usage: { usd: 1 } };
  log.add(
    { op: 'SaveStep', ...held, name: 'charge', value: '{"id":1}', error: undefined, ms: 0 },
    { op: 'SaveStep', ...held, name: 'Count lines', value: '1', error: undefined, ms: 0, seen: 0, note: 'stdin' },
    { op: 'FailStep', ...held, name: 'pay', attempt: 1, error: 'busy' },
    { op: 'SaveCleanUp', ...held, name: 'refund', tasks: [work('refund-1')] },
    { op: 'SaveCheckpoint', ...held, value: '["hello"]', seq: 1, stay: true },
    { op: 'SpawnTasks', ...held, name: 'mails', detached: false, tasks: [work('child-1'), work('child-2')] },
    {
      op: 'OpenWaits',
      ...held,
      waits: [
        { name: 'sent', kind: 'join', names: ['mails'], ms: dayMs, seen: 4 },
        { name: 'survey', kind: 'call', names: [], ms: undefined, seen: 4 },
      ],
      tasks: [work('child-3')],
    },
    { op: 'SuspendTask', ...held, steps: 1000 },
    { op: 'CancelTask', task: taskId('child-1') },
    { op: 'SignalTask', task: held.task, name: 'packed', value: '"X1"' },
    { op: 'PutTaskBudget', task: held.task, budget: { usd: 1 } },
  );
  log.add({ ...work('rewound'), type: 'quorate.land' });
  const other = { ...assign(log, 'stepper', generation, ['rewound'])('rewound'), usage: undefined };
  log.add(
    {
      op: 'BindTask',
      task: other.task,
      fence: other.fence,
      offer: { repository: 'shop-1', name: 'shop', commit: 'a'.repeat(40) },
      adopt: false,
    },
    {
      op: 'NoteLanding',
      task: other.task,
      fence: other.fence,
      change: other.task,
      createdIndex: 1,
      queue: 'default',
      commit: 'a'.repeat(40),
      note: '{}',
    },
    { op: 'ReportBaseFailure', task: other.task, fence: other.fence, commit: 'a'.repeat(40) },
    { op: 'MoveSource', of: 'task', id: other.task, to: undefined },
    { op: 'SaveStep', ...other, name: 'base', value: '1', error: undefined, ms: 0 },
    { op: 'WaitTask', ...other, name: 'nap', kind: 'sleep', names: [], ms: dayMs },
    { op: 'RewindTask', task: other.task, from: 'base' },
  );
}

/** Leaves a race with a picked answer, and one that waits for a person. */
function addAgreements(log: Writer): void {
  const race = ['small', 'large'];
  const generation = log.add(registration({ agent: agentId('rater'), capabilities: race }));
  for (const id of ['picked', 'disputed']) {
    log.add({ ...work(id), options: { race, agree: 2, agreeOn: ['score'] } }, { op: 'Tick' });
    for (const runner of race.map((capability) => `${id}.${capability}`))
      log.add({ op: 'CompleteTask', ...assign(log, 'rater', generation, [runner])(runner), result: '{"score":1}' });
  }
  log.add({ op: 'PickAnswer', task: taskId('picked'), runner: taskId('picked.large'), who: 'kim' });
}

/** Leaves an account that rests. */
function addRest(log: Writer): void {
  const generation = log.add(join('limited', { account: 'team' }), work('rested'), { op: 'WakeAgent', agent: agentId('limited') });
  log.add({ op: 'ReleaseTask', ...assign(log, 'limited', generation, ['rested'])('rested'), rest: { reason: 'limit', forMs: dayMs } });
}

/** Leaves a task in each state. */
function addTasks(log: Writer): void {
  const generation = log.add(join('worker'), join('lost'), join('draining'), join('deregistered'));
  log.add({ op: 'DrainAgent', agent: agentId('draining') }, { op: 'DeregisterAgent', agent: agentId('deregistered') });
  const states = ['assigned', 'running', 'retry_wait', 'cancelling', 'succeeded', 'dead'];
  const held = [...states, 'purged-dead', 'released', 'requeued', 'taken-away', 'ended-by-vote', 'acknowledged'];
  log.add(
    work('pending', { swarm: 'ci', priority: 9, key: 'repository', inOrder: true, labels: { team: 'web' }, correlation: 'c1' }),
    work('delayed', { delayMs: dayMs }),
    work('expired', { deadlineMs: 500 }),
    work('blocked', { after: ['pending'] }),
    work('approved', { approval: 'person' }),
    ...['cancelled', 'revived', 'taken', 'with-lost'].map((task) => work(task)),
  );
  const firstHeld = log.add(...held.map((task) => work(task, { payload: `{"of":"${task}"}`, requires: ['node'], deadlineMs: dayMs })));
  const of = assign(log, 'worker', generation, held);
  assign(log, 'lost', generation + 1, ['with-lost']);
  log.add(
    { op: 'ReceiveTasks', tasks: [of('running')] },
    { op: 'StartTask', ...of('running') },
    { op: 'CheckpointTask', ...of('running'), seq: 3, digest: 'cd'.repeat(32), ref: 's3://bucket/3' },
    { op: 'ReportUsage', ...of('running'), usage: { usd: 0.12 } },
    {
      op: 'KeepOutput',
      ...of('running'),
      createdIndex: firstHeld + held.indexOf('running'),
      queue: 'default',
      offset: 0,
      text: 'compiling',
    },
    { op: 'AttachFile', ...of('running'), name: 'a.txt', size: 1, sha256: 'ab'.repeat(32), offset: 0, bytes: Buffer.from('a') },
    { op: 'FailTask', ...of('retry_wait'), error: 'the compiler crashed', retryable: true },
    { op: 'CancelTask', task: taskId('cancelling') },
    { op: 'CompleteTask', ...of('succeeded'), result: '{"ok":true}', usage: { tokens: 500 } },
    { op: 'FailTask', ...of('dead'), error: 'no such branch', retryable: false },
    { op: 'FailTask', ...of('purged-dead'), error: 'no such branch', retryable: false },
    { op: 'PurgeTask', task: taskId('purged-dead') },
    {
      op: 'ReviewChange',
      task: taskId('dead'),
      createdIndex: firstHeld + held.indexOf('dead'),
      queue: 'default',
      swarm: undefined,
      commit: 'c'.repeat(40),
      verdict: 'rejected',
      who: 'lead',
      reason: 'too wide',
      author: 'a1',
      revisions: [],
    },
    { op: 'SettleFailure', task: taskId('archived'), createdIndex: 1, endedTs: 5, queue: 'default', swarm: undefined, copies: [] },
    { op: 'PutHistory', keepMs: 90 * 86_400_000, floorTs: 1 },
    { op: 'EraseTasks', ids: [{ task: taskId('purged-dead') }] },
    { op: 'ReleaseTask', ...of('released') },
    { op: 'RequeueTasks', tasks: [{ ...of('requeued'), wasSent: true }] },
    {
      op: 'AdmitMachine',
      machine: 'desk',
      token: 'desk',
      hash: 'd'.repeat(64),
      scopes: ['work'],
      invitation: undefined,
      joinHash: undefined,
    },
    { op: 'RevokeMachine', machine: 'attic' },
    { op: 'ExtendAttempts', attempts: [of('taken-away')], pausedMs: 45_000 },
    { op: 'ExpireLeases', leases: [of('taken-away')] },
    // Rejected, and kept as an orphan.
    { op: 'CompleteTask', ...of('taken-away'), result: '"too late"' },
    { op: 'CancelTask', task: taskId('acknowledged') },
    { op: 'CancelAck', ...of('acknowledged') },
    { op: 'CancelTask', task: taskId('cancelled') },
    { op: 'CancelTask', task: taskId('revived') },
    { op: 'RetryTask', task: taskId('revived') },
    { op: 'OpenGate', task: taskId('approved'), gate: 'approval', open: true, who: 'kim', reason: 'fine' },
    { op: 'TakeTask', task: taskId('taken'), agent: agentId('worker'), generation, node: n1 },
    { op: 'AgentsDown', agents: [{ agent: agentId('lost'), generation: generation + 1 }] },
  );
}

function addQueues(log: Writer): void {
  const { op: _op, ...task } = work('nightly', { queue: 'builds' });
  const schedule = {
    op: 'PutSchedule',
    cron: '* * * * *',
    tz: 'UTC',
    overlap: 'skip',
    missed: 'last',
    tasks: [task],
    nextTs: log.ts,
  } as const;
  log.add(
    settings('builds', { weight: 2, maxRunning: 10, strategy: 'round-robin' }),
    { ...settings('paused', {}, true), who: 'kim', reason: 'audit' },
    settings('gone', {}),
    { op: 'DeleteQueue', queue: 'gone' },
    {
      op: 'PutRoutes',
      rules: [{ id: 'r', when: { type: { re: 'a.*' } }, to: [{ queue: 'builds', weight: 2 }], by: 'user' }],
      ifVersion: 0,
    },
    { op: 'SubmitTasks', tasks: ['first', 'second'].map((id) => ({ ...task, task: taskId(id) })) },
    rowsLike(work('spring'), 0, 3),
    { op: 'CancelTask', task: taskId('spring-1') },
    { op: 'EraseTasks', ids: [{ task: taskId('spring-1') }] },
    revival('spring', 1, 'cancelled'),
    { op: 'PutBatchBudget', batch: taskId('spring'), budget: { usd: 2.5 } },
    { op: 'SteerBatch', batch: taskId('spring'), change: 'pause' },
    { ...schedule, name: 'nightly' },
    { ...schedule, name: 'gone' },
    { op: 'PauseSchedule', schedule: 'gone', paused: true },
    { op: 'DeleteSchedule', schedule: 'gone' },
    { op: 'FireSchedule', schedule: 'nightly', atTs: log.ts, dateTs: log.ts, nextTs: log.ts + 60_000 },
  );
}

function addTeamwork(log: Writer): void {
  const primary = agentId('primary');
  const backup = agentId('backup');
  const group = 'pair';
  const generation = log.add(join(primary, { role: 'primary', group }), join(backup, { role: 'backup', group }));
  const moved = log.add({ op: 'MoveSeat', group, to: backup, fence: undefined });
  const reservation = { op: 'ReservePaths', agent: primary, generation, ttlMs: 60_000, isShared: false, why: 'a rename' } as const;
  const reserved = log.add({ ...reservation, paths: ['docs/**'] }, { ...reservation, paths: ['lib/**'] });
  log.add(
    { op: 'ReleaseReservation', fence: fenceOf(reserved, 0) },
    { op: 'CheckpointSeat', group, fence: fenceOf(moved, 0), seq: 1, digest: 'ef'.repeat(32), ref: 's3://bucket/seat' },
    { op: 'NameHeirs', group, heirs: [{ agent: primary, generation }] },
    { op: 'SendMessage', kind: 'swarm', to: 'ci', from: primary, text: 'hello', task: 'running' },
    { op: 'ReadMessages', agent: backup, upTo: 1 },
  );
}

function addLocks(log: Writer): void {
  const ticket = (letter: string) => ({ lock: 'gpu', ticket: letter.repeat(16) });
  const take = { op: 'TakeTicket', slots: 1, ttlMs: 86_400_000, queues: true, owner: 'desk:7', value: 'http://desk' } as const;
  const first = log.add({ ...take, ...ticket('a') });
  log.add(
    { op: 'PutKey', key: 'fenced', value: 'v', ifVersion: undefined, ifHeld: { name: 'gpu', fence: fenceOf(first, 0) } },
    ...['b', 'c', 'd'].map((letter) => ({ ...take, ...ticket(letter) })),
    { op: 'ExpireTickets', expired: [{ number: first }] },
    { op: 'ReturnTicket', ...ticket('b') },
    { ...take, ...ticket('e'), lock: 'nightly', holdMs: dayMs },
    { op: 'ReturnTicket', ...ticket('e'), lock: 'nightly' },
  );
  const stuck = log.add({ ...take, ...ticket('f'), lock: 'stuck' });
  log.add({ op: 'BreakLock', lock: 'stuck', upToFence: fenceOf(stuck, 0) });
}

const member = (name: string) => ({ nodeId: nodeId(name), name, http: `http://${name}:7401`, peer: `${name}:7501`, promote: true });

function addMembers(log: Writer): void {
  const joinToken = (digits: string) => ({ op: 'PutJoinToken', hash: digits.repeat(32), ttlMs: dayMs }) as const;
  log.add(
    { op: 'BeginTerm', node: n1, name: 'node-1', term: 1 },
    { op: 'PutMember', member: { ...member('x'), labels: { zone: 'a' }, spare: true } },
    { op: 'MoveMember', node: nodeId('x'), http: 'https://moved:1', peer: 'moved:2' },
    { op: 'PutMember', member: member('y') },
    { op: 'ForgetMember', node: nodeId('y') },
    joinToken('12'),
    { op: 'RevokeJoinTokens' },
    joinToken('34'),
    joinToken('56'),
    { op: 'JoinMember', tokenHash: '34'.repeat(32), member: member('z') },
    { op: 'PutLayout', layout: { survive: 'region', voters: { a: 2, b: 2, c: 2 }, leaders: ['b', 'a'] }, ifVersion: 0 },
    { op: 'DeleteNotifier' },
    { op: 'PutNotifier', kind: 'webhook', url: 'http://127.0.0.1:9/hook', secret: 'c2VjcmV0', stalledAfterMs: 300_000, test: true },
    { op: 'NoteNotification', setupIndex: 1, batch: undefined, occasion: '1 test', failure: 'the receiver has answered 500' },
    { op: 'PutAutopilot', mode: 'act', replaceAfterMs: 60_000, stableForMs: undefined },
    { op: 'RecordExchange', old: nodeId('y'), new: nodeId('x') },
    { op: 'ReportCopy', kind: 'drill', index: 7, stateHash: 'a'.repeat(64), tookMs: 900, ageMs: 60_000 },
    { op: 'AuditState' },
  );
}

/** Enacts a decision, adds a fifth voter, and takes that one in again after it has lost its disk. */
function addOpenVotes(log: Writer): void {
  log.add(openingOf('stays open', 1), openingOf('ends', 2), { op: 'DropVote', key: 'stays open' });
}

function addEndedVote(log: Writer): void {
  const { voters } = log;
  const proposal = voters.proposal({ kind: 'deploy' });
  log.add({ op: 'ProposeVote', key: 'ends', proposal: forLog(proposal) });
  const certificate = encodeCertificate(voters.certificate({ proposal, withBallots: true }));
  log.append('guarded', encodeGuarded({ ts: log.ts, certificate, ...endOfVote }));
}

function addEpoch(log: Writer): void {
  const ids = fiveMembers.members.map((one) => one.nodeId);
  const fifth = defined(ids[4], 'there are five members');
  log.add({ op: 'AskDecision', subject: 'deploy:web' }, { op: 'AskChange', type: 'add-voter', node: fifth });
  log.enact({ kind: 'deployment-approve', subject: 'deploy:web', payload: 'v1' });
  const next = defined(nextConfiguration(rules, founding, ids), 'a voter may be added');
  const context = Buffer.from(log.voters.approval(successionAction(founding, next))).toString('base64');
  log.append('configuration', encodeConfigurationChange({ transition: 'auto', changes: [{ type: 'add-voter', node: fifth }], context }));
  log.epoch = next;
  log.append('rejoin', encodeRejoin(fifth, 1));
  log.enact({ kind: 'force', subject: 'end-task:ended-by-vote', payload: '' });
}

function addPlainSecrets(log: Writer): void {
  const version = log.add(...['password', 'locked', 'gone'].map((name) => ({ op: 'PutSecret', name, value: 'hunter2' }) as const));
  log.add({ op: 'DeleteSecret', name: 'gone' });
  log.enact({ kind: 'secret-unlock', subject: 'secret:password', payload: JSON.stringify({ version, forMs: 3_600_000 }) });
}

function holderOf(number: number) {
  const { publicKey, sign } = signingKey(new Uint8Array(32).fill(number));
  return { node: nodeId(peerIdOf(publicKey)), sign: (text: Uint8Array) => textOfBytes(sign(text)) };
}

const point = (letter: string): string => letter.repeat(43);

/** Leaves a secret that is being opened, and whose shares are being moved. `apply` checks only the signatures. */
function addSealedSecret(log: Writer): void {
  const name = 'sealed';
  const first = holderOf(1);
  const holders = [1, 2, 3, 4].map(holderOf);
  const shares = holders.map(({ node }) => ({ node, generation: 1, sealed: 'share' }));
  const key = { node: first.node, generation: 1, key: point('k') };
  const value = { commits: [point('c'), point('d')], ciphertext: 'x', shares: shares.slice(0, 2) };
  log.add({ op: 'PutSealKey', ...key, signature: first.sign(sealKeyText(key)) });
  const version = log.add({ op: 'SealSecret', name, after: 0, ...value });
  log.enact({ kind: 'secret-unlock', subject: `secret:${name}`, payload: JSON.stringify({ version, commit: point('c'), to: point('t') }) });
  const { proposal } = defined(applyLog(log.entries).state.secrets.sealed(name)?.openings[0], 'the secret is being opened');
  const handed = { node: first.node, sealed: 'handed' };
  const splits = holders.slice(0, 2).map(({ node, sign }) => {
    const split = { node, commits: [point('p'), point('q')], shares };
    return { op: 'SplitShare', name, ...split, signature: sign(splitText(value, split)) } as const;
  });
  const taken = { node: first.node, commits: [point('c'), point('n')], sealed: 'taken' };
  log.add({ op: 'HandShare', name, proposal, ...handed, signature: first.sign(handedText(value, proposal, handed)) }, ...splits, {
    op: 'TakeShare',
    name,
    from: splits.map(({ node }) => node),
    ...taken,
    signature: first.sign(takenText(splits, taken)),
  });
}

/** A log with every command of this build. It leaves a record of every kind. */
export function sampleLog(): readonly Entry[] {
  const log = new Writer();
  log.append('noop', new Uint8Array(0));
  log.add({ op: 'SetStateVersion', version: newestVersion });
  // It ends so long before the rest that only its id is left.
  log.add(work('purged'), { op: 'CancelTask', task: taskId('purged') });
  log.ts += 2 * 3_600_000;
  log.add({ op: 'Tick' });
  for (const add of [
    addKeys,
    addTokens,
    addTasks,
    addAgreements,
    addSteps,
    addRest,
    addQueues,
    addTeamwork,
    addLocks,
    addMembers,
    addOpenVotes,
    addEpoch,
    addEndedVote,
    addPlainSecrets,
    addSealedSecret,
  ])
    add(log);
  log.add({ op: 'Batch', commands: [work('batched-1'), work('batched-2')] });
  log.ts += 600;
  log.add({ op: 'Tick' });
  return log.entries;
}
