import { expect } from 'chai';
import * as fc from 'fast-check';
import { rowsLike } from '../../sim/drill/rows.ts';
import { agentId, nodeId, taskId } from '../../src/core/ids.ts';
import { linkVersions } from '../../src/core/links.ts';
import { maxKeyLength, maxValueLength } from '../../src/state/bounds.ts';
import type { Command, SessionCommand } from '../../src/state/commands.ts';
import { Flaw } from '../../src/state/field.ts';
import type { CommandResult } from '../../src/state/results.ts';
import { ClusterState } from '../../src/state/state.ts';
import { emptyLogbook } from '../../src/tasks/logbook.ts';
import {
  commandChecksum,
  decodeEntry,
  decodeSessionCommand,
  encodeEntry,
  encodeSessionCommand,
  laterCommandIn,
  readResult,
  resultFields,
} from '../../src/wire/commands.ts';
import { decodeFrame, encodeFrame, type Frame, maxHeads } from '../../src/wire/frames.ts';
import { maxSnapshotChunks, snapshotChunkBytes } from '../../src/wire/limits.ts';
import { pack } from '../../src/wire/pack.ts';
import { decodeSnapshot, encodeSnapshot } from '../../src/wire/snapshot.ts';
import { submission } from '../support/state/log.ts';
import { openingOf, proposalNumber } from '../support/state/logged-votes.ts';
import { frames, head, messages } from '../support/wire/sample-frames.ts';

const task = taskId('t1');
const agent = agentId('a1');
const node = nodeId('n1');

const { op: _op, ...submitted } = submission({ queue: 'q', own: ['priority'] });
const commands: readonly Command[] = [
  { op: 'OpenSession', nonce: 'n' },
  { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined },
  { op: 'PutKey', key: 'k', value: 'ünï', ifVersion: 0 },
  { op: 'DeleteKey', key: 'k', ifVersion: 7 },
  {
    op: 'TransactKeys',
    changes: [
      { key: 'k', value: '', delete: false, ifVersion: 0 },
      { key: 'l', value: undefined, delete: true, ifVersion: undefined },
    ],
  },
  { op: 'PutSecret', name: 's', value: 'v' },
  { op: 'DeleteSecret', name: 's' },
  { op: 'SendMessage', kind: 'swarm', to: 's', from: agentId('a'), text: 'hello', task: 't' },
  { op: 'ReadMessages', agent: agentId('a'), upTo: 7 },
  { op: 'ReservePaths', agent: agentId('a'), generation: 2, paths: ['lib/**'], ttlMs: 1000, isShared: false, why: undefined },
  { op: 'ReleaseReservation', fence: 65_536 },
  { op: 'TakeTicket', lock: 'gpu', ticket: 't'.repeat(16), slots: 2, ttlMs: 1000, queues: true, owner: 'host:7', value: undefined },
  { op: 'ReturnTicket', lock: 'gpu', ticket: 't'.repeat(16) },
  { op: 'ExpireTickets', expired: [{ number: 7 }] },
  { op: 'TakeTicket', lock: 'gpu', ticket: 't', slots: 1, ttlMs: 1000, queues: false, owner: '', value: '', holdMs: 5 },
  { op: 'BreakLock', lock: 'gpu', upToFence: 65_536 },
  openingOf('key', 1),
  { op: 'ProposeVote', key: 'key', proposal: proposalNumber(2) },
  { op: 'DropVote', key: 'key' },
  { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined, ifHeld: { name: 'gpu', fence: 65_536 } },
  { op: 'BeginRequest', hash: 2 ** 53 - 1 },
  { op: 'ReportCopy', kind: 'drill', index: 7, stateHash: 'a'.repeat(64), tookMs: 900, ageMs: 60_000 },
  { op: 'PutHandleKey', hex: 'a'.repeat(64) },
  { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined, ttlMs: 1000 },
  { op: 'ExpireKeys', expired: [{ key: 'k', version: 7 }] },
  { op: 'PutSealKey', node, generation: 1, key: 'k'.repeat(43), signature: 's' },
  {
    op: 'SealSecret',
    name: 's',
    after: 0,
    commits: ['c'.repeat(43), 'd'.repeat(43)],
    ciphertext: 'x',
    shares: [{ node, generation: 1, sealed: 's' }],
  },
  { op: 'HandShare', name: 's', proposal: 'p', node, sealed: 's', signature: 's' },
  {
    op: 'SplitShare',
    name: 's',
    node,
    commits: ['c'.repeat(43), 'd'.repeat(43)],
    shares: [{ node, generation: 1, sealed: '' }],
    signature: 's',
  },
  { op: 'TakeShare', name: 's', node, from: ['n1', 'n2'], commits: ['c'.repeat(43)], sealed: 's', signature: 's' },
  {
    op: 'CreateToken',
    token: 'ci',
    hash: 'a'.repeat(64),
    scopes: ['submit', 'read'],
    agents: 'reviewer-*',
    swarm: 's',
    keys: 'design/',
    ttlMs: 1,
  },
  { op: 'RevokeToken', token: 'ci' },
  { op: 'AskChange', type: 'remove', node: nodeId('n1') },
  { op: 'AskDecision', subject: 'secret:db' },
  { op: 'SubmitTasks', tasks: [submitted] },
  rowsLike(submitted, 5, 2),
  { op: 'ReviveRows', batch: taskId('b'), revivals: 1, rows: [{ ...submitted, row: 2, was: 'dead', createdIndex: 3, endedTs: 4 }] },
  {
    op: 'ReviveRows',
    batch: taskId('b'),
    revivals: 1,
    rows: [{ ...submitted, row: 2, was: 'dead', createdIndex: 3, endedTs: 4 }],
    progress: [{ firstIndex: 2, logbook: emptyLogbook, charged: new Map([['usd', 5]]), otherUsage: undefined }],
    from: 'base',
  },
  {
    op: 'BindTask',
    task: taskId('b-1'),
    fence: 7,
    offer: { repository: 'shop-1', name: 'shop', hadWorkers: true, commit: 'a'.repeat(40) },
    adopt: true,
  },
  {
    op: 'NoteLanding',
    task: taskId('land-1'),
    fence: 7,
    change: taskId('b-1'),
    createdIndex: 3,
    queue: 'default',
    commit: 'a'.repeat(40),
    note: '{}',
  },
  { op: 'ReportBaseFailure', task: taskId('b-1'), fence: 7, commit: 'a'.repeat(40) },
  { op: 'MoveSource', of: 'batch', id: taskId('b'), to: { repository: 'shop-1', name: 'shop', hadWorkers: true, commit: 'a'.repeat(40) } },
  { op: 'RewindTask', task: taskId('b-1'), from: 'base' },
  { op: 'PutBatchBudget', batch: taskId('b'), budget: { usd: 0.5 } },
  { op: 'SteerBatch', batch: taskId('b'), change: 'pause' },
  { op: 'PutQueue', queue: 'q', patch: '{"weight":2}', paused: true, who: 'kim', reason: undefined },
  { op: 'DeleteQueue', queue: 'q' },
  { op: 'DeleteNotifier' },
  { op: 'PutNotifier', kind: 'webhook', url: 'http://127.0.0.1:9/hook', secret: 'c2VjcmV0', stalledAfterMs: 300_000, test: true },
  { op: 'NoteNotification', setupIndex: 1, batch: undefined, occasion: '1 test', failure: 'the receiver has answered 500' },
  { op: 'PutAutopilot', mode: 'act', replaceAfterMs: 60_000, stableForMs: undefined },
  { op: 'BeginTerm', node: nodeId('n1'), name: 'node-1', term: 2 },
  { op: 'RecordExchange', old: nodeId('n1'), new: nodeId('n2') },
  { op: 'PutLayout', layout: { survive: 'region', voters: { a: 2, b: 2, c: 2 }, leaders: ['b', 'a'] }, ifVersion: 0 },
  { op: 'PutRoutes', rules: [{ id: 'r', when: { type: { re: 'a.*' } }, to: [{ queue: 'q', weight: 2 }], by: 'user' }], ifVersion: 0 },
  { op: 'OpenGate', task, gate: 'approval', open: true, who: 'kim', reason: 'fine' },
  { op: 'TakeTask', task, agent, generation: 3, node: nodeId('n1') },
  { op: 'ReportUsage', task, fence: 9, usage: { usd: 0.12 } },
  { op: 'NameHeirs', group: 'g', heirs: [{ agent, generation: 3 }] },
  { op: 'MoveSeat', group: 'g', to: agent, fence: undefined },
  { op: 'CheckpointSeat', group: 'g', fence: 9, seq: 1, digest: 'd', ref: 'r' },
  { op: 'PutSchedule', name: 's', cron: '* * * * *', tz: 'UTC', overlap: 'skip', missed: 'last', tasks: [submitted], nextTs: 60_000 },
  { op: 'DeleteSchedule', schedule: 's' },
  { op: 'WakeAgent', agent },
  { op: 'PauseSchedule', schedule: 's', paused: true },
  {
    op: 'ReviewChange',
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
  },
  { op: 'SettleFailure', task, createdIndex: 1, endedTs: 5, queue: 'default', swarm: undefined, copies: [] },
  { op: 'KeepOutput', task, fence: 9, createdIndex: 1, queue: 'q', offset: 3, text: 'läst' },
  { op: 'AttachFile', task, fence: 9, name: 'a.pdf', size: 2, sha256: 'ab'.repeat(32), offset: 0, bytes: Buffer.from([0, 255]) },
  { op: 'FireSchedule', schedule: 's', atTs: 60_000, dateTs: undefined, nextTs: 120_000 },
  {
    op: 'RegisterAgent',
    agent,
    capabilities: ['a', 'b'],
    swarms: [],
    concurrency: 4,
    weight: 1,
    labels: { zone: 'x' },
    ttlMs: 10_000,
    role: 'backup',
    group: undefined,
    node: 'node-1',
  },
  { op: 'DrainAgent', agent },
  { op: 'DeregisterAgent', agent },
  {
    op: 'SubmitTask',
    task,
    type: 'x',
    payload: '{"a":1}',
    digest: 'd',
    requires: ['a'],
    swarm: 's',
    priority: 9,
    maxAttempts: 3,
    leaseMs: 10_000,
    deadlineMs: undefined,
    delayMs: 0,
    backoff: { baseMs: 1, factor: 1.5, maxMs: 10 },
  },
  { op: 'CancelTask', task },
  { op: 'RetryTask', task },
  { op: 'PurgeTask', task },
  { op: 'PutHistory', keepMs: 3_600_000, floorTs: undefined },
  { op: 'EraseTasks', ids: [{ task }] },
  { op: 'PutMember', member: { nodeId: node, name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: true } },
  { op: 'ForgetMember', node },
  { op: 'PutJoinToken', hash: 'h', ttlMs: 1000 },
  { op: 'RevokeAllTokens' },
  { op: 'RevokeMachine', machine: 'desk' },
  {
    op: 'AdmitMachine',
    machine: 'desk',
    token: 'desk',
    hash: 'd'.repeat(64),
    scopes: ['work'],
    invitation: 'a'.repeat(64),
    joinHash: 'b'.repeat(64),
  },
  { op: 'RevokeJoinTokens' },
  { op: 'JoinMember', tokenHash: 'h', member: { nodeId: node, name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: true } },
  { op: 'StartTask', task, fence: 65_536 },
  { op: 'SaveStep', task, fence: 1, usage: { usd: 1 }, name: 'a', value: 'null', error: 'no', ms: 5 },
  { op: 'SaveCheckpoint', task, fence: 1, usage: undefined, value: '1', seq: 2, stay: true },
  { op: 'FailStep', task, fence: 1, usage: undefined, name: 'Pay it', attempt: 2, error: 'busy' },
  { op: 'SaveCleanUp', task, fence: 1, usage: undefined, name: 'a', tasks: [], seen: 1 },
  { op: 'SpawnTasks', task, fence: 1, usage: undefined, name: 'a', detached: true, tasks: [] },
  { op: 'OpenWaits', task, fence: 1, usage: undefined, waits: [{ name: 'a', kind: 'sleep', names: [], ms: 5, seen: 0 }], tasks: [] },
  { op: 'SuspendTask', task, fence: 1, usage: undefined, steps: 2 },
  { op: 'WaitTask', task, fence: 1, usage: undefined, name: 'a', kind: 'race', names: ['b'], ms: 5 },
  { op: 'SignalTask', task, name: 'a', value: '1' },
  { op: 'PickAnswer', task, runner: taskId('t.claude'), who: 'kim' },
  { op: 'PutTaskBudget', task, budget: { usd: 5 } },
  { op: 'CheckpointTask', task, fence: 1, seq: 2, digest: 'd', ref: 'r' },
  { op: 'CompleteTask', task, fence: 1, result: 'null' },
  { op: 'FailTask', task, fence: 1, error: 'no', retryable: false },
  { op: 'ReleaseTask', task, fence: 1 },
  { op: 'CancelAck', task, fence: 1 },
  { op: 'ReceiveTasks', tasks: [{ task, fence: 1 }] },
  { op: 'AssignTasks', assignments: [{ task, agent, generation: 3 }] },
  { op: 'MoveMember', node: nodeId('n4'), http: 'https://10.0.0.9:7401', peer: '10.0.0.9:7501' },
  { op: 'ExtendAttempts', attempts: [{ task, fence: 1 }], pausedMs: 45_000 },
  { op: 'ExpireLeases', leases: [{ task, fence: 1 }] },
  { op: 'AgentsDown', agents: [{ agent, generation: 3 }] },
  { op: 'Tick' },
  { op: 'AuditState' },
];

const named = (command: Command): SessionCommand => ({ session: 5, seq: 9, acked: 8, idempotencyKey: undefined, command });

describe('wire: commands in the log', () => {
  for (const command of commands) {
    it(`brings ${command.op} back as it was`, () => {
      expect(decodeSessionCommand(encodeSessionCommand(named(command)))).to.deep.equal(named(command));
    });
  }

  it('brings a batch back in order, with its stamp', () => {
    const encoded = commands.map((command) => encodeSessionCommand(named(command)));
    const entry = decodeEntry(encodeEntry(1_700_000_000_000, encoded));

    const expected = commands.map((command, i) => ({ ...named(command), checksum: commandChecksum(encoded[i] ?? new Uint8Array()) }));
    expect(entry).to.deep.equal({ ts: 1_700_000_000_000, commands: expected });
  });

  it('the checksum of a command tells it from others, and not from a repeat that acknowledges more', () => {
    const sumOf = (value: string, acked: number): number => commandChecksum(pack([70_000, 300, acked, null, 2, 'k', value, null]));

    expect(sumOf('v', 299)).to.equal(sumOf('v', 1));
    expect(new Set(['v', 'w', 'vv', 'v'.repeat(9), `${'v'.repeat(8)}w`].map((value) => sumOf(value, 1))).size).to.equal(5);
  });

  it('refuses a command with a field missing, left over, of another type or out of bounds', () => {
    expect(decodeSessionCommand(pack([1, 1, 0, null, 2, 'k']))).to.be.instanceOf(Flaw);
    expect(decodeSessionCommand(pack([1, 1, 0, null, 2, 'k', 'v', null, 1]))).to.be.instanceOf(Flaw);
    expect(decodeSessionCommand(pack([1, 1, 0, null, 2, 'k', 7, null]))).to.be.instanceOf(Flaw);
    expect(decodeSessionCommand(pack([1, 1, 0, null, 2, 'k'.repeat(1025), 'v', null]))).to.be.instanceOf(Flaw);
    expect(decodeSessionCommand(pack([1, 1, 0, null, 10, 'no name', 1]))).to.be.instanceOf(Flaw);
    expect(decodeSessionCommand(pack([1, -1, 0, null, 19]))).to.be.instanceOf(Flaw);
    expect(decodeSessionCommand(pack([1, 1, 0, null, 99]))).to.be.instanceOf(Flaw);
  });

  it('refuses bytes in place of labels: no node could read its list of members again', () => {
    const member = { nodeId: node, name: 'n', http: '', peer: '', promote: false, labels: Object(new Uint8Array(0)) };
    const bytes = encodeSessionCommand({ session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command: { op: 'PutMember', member } });

    expect(decodeSessionCommand(bytes)).to.be.instanceOf(Flaw);
  });

  it('refuses a command whose number is an object that has no text', () => {
    expect(decodeSessionCommand(pack([1, 1, 0, null, { toString: 1, valueOf: 1 }]))).to.be.instanceOf(Flaw);
  });

  it('never throws on any bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        decodeSessionCommand(bytes);
        decodeEntry(bytes);
        return typeof decodeFrame(1, bytes) === 'string';
      }),
      { numRuns: 2000 },
    );
  });

  it('never throws on a command with one byte changed, and what it yields is a command', async () => {
    const originals = commands.map((command) => encodeSessionCommand(named(command)));
    await fc.assert(
      fc.property(fc.nat(originals.length - 1), fc.nat(), fc.nat(255), (which, at, byte) => {
        const bytes = new Uint8Array(originals[which] ?? []);
        bytes[at % bytes.length] = byte;
        const decoded = decodeSessionCommand(bytes);
        return decoded instanceof Flaw || commands.some(({ op }) => op === decoded.command.op);
      }),
      { numRuns: 3000 },
    );
  });

  it('finds what only a later release knows in an entry, and nothing else', async () => {
    const written = commands.map((command) => encodeSessionCommand(named(command)));
    expect(laterCommandIn(encodeEntry(1, written))).to.equal(undefined);

    await fc.assert(
      fc.property(fc.constantFrom(...written), fc.nat(9), fc.nat(255), (command, place, byte) => {
        const changed = command.slice();
        changed[place] = byte;
        const read = decodeSessionCommand(changed);

        expect(laterCommandIn(encodeEntry(1, [command, changed])) !== undefined).to.equal(read instanceof Flaw && read.isNewer);
      }),
      { numRuns: 5000 },
    );
  });

  it('parses no change of the members that has more values than the largest one', () => {
    const changes = Array.from({ length: 256 }, (_, i) => ({ type: 'add-learner', node: nodeId(`n${i}`) }) as const);
    const read = (context: string): unknown => {
      const question = { kind: 'members', change: { transition: 'auto', changes, context } } as const;
      return decodeFrame(1, encodeFrame(1, { kind: 'ask', questions: [{ id: 1, question }] }));
    };

    expect(read('a'.repeat(65_536))).to.have.property('kind', 'ask');
    expect(read('{'.repeat(2000))).to.equal('malformed');
  });

  it('brings answers back as they were', () => {
    const results: CommandResult[] = [
      { ok: true, index: 3, value: { kind: 'session', session: 3 } },
      { ok: true, index: 3, value: { kind: 'key', version: 3 } },
      { ok: true, index: 3, value: { kind: 'task', task, state: 'pending', created: true } },
      { ok: true, index: 3, value: { kind: 'none' } },
      { ok: false, index: 3, failure: { code: 'version_mismatch', detail: 'd', data: { version: 2 } } },
      { ok: false, index: 3, failure: { code: 'not_found', detail: 'd' } },
    ];

    expect(results.map((result) => readResult(resultFields(result)))).to.deep.equal(results);
  });
});

describe('wire: frames between nodes', () => {
  for (const frame of frames) {
    it(`brings a ${frame.kind} frame back as it was`, () => {
      expect(decodeFrame(7, encodeFrame(7, frame))).to.deep.equal(frame);
    });
  }

  it('tells frames of another cluster and of another version apart from malformed ones', () => {
    expect(decodeFrame(8, encodeFrame(7, { kind: 'ping' }))).to.equal('cluster');
    expect(decodeFrame(7, pack([linkVersions[0] + 1, 7, 5]))).to.equal('version');
    expect(decodeFrame(7, pack([linkVersions[0], 7, 99]))).to.equal('malformed');
    expect(decodeFrame(7, pack([linkVersions[0], 7, 5, 'more']))).to.equal('malformed');
    expect(decodeFrame(7, new Uint8Array(9 * 1024 * 1024))).to.equal('too_large');
  });

  it('refuses a head or a snapshot whose chain or signature is too short, and too many heads', () => {
    const [snapshot] = messages.filter(({ type }) => type === 'InstallSnapshot');
    const short = new Uint8Array(31);
    const broken: readonly Frame[] = [
      { kind: 'heads', heads: [{ ...head, chain: short }] },
      { kind: 'heads', heads: [{ ...head, signature: short }] },
      { kind: 'heads', heads: [{ ...head, index: 0 }] },
      { kind: 'heads', heads: Array.from({ length: maxHeads + 1 }, () => head) },
      {
        kind: 'raft',
        unixMs: 0,
        messages: snapshot?.type === 'InstallSnapshot' ? [{ ...snapshot, snapshot: { ...snapshot.snapshot, chain: short } }] : [],
      },
    ];

    for (const frame of broken) expect(decodeFrame(1, encodeFrame(1, frame))).to.equal('malformed');
  });

  it('refuses a snapshot with too many chunks', () => {
    const [most, more] = [maxSnapshotChunks, maxSnapshotChunks + 1].map((chunks) => {
      const sent = messages.map((message) => (message.type === 'InstallSnapshot' ? { ...message, chunks } : message));
      return decodeFrame(1, encodeFrame(1, { kind: 'raft', unixMs: 0, messages: sent }));
    });

    expect(most).to.be.an('object');
    expect(more).to.equal('malformed');
  });

  it('copies data that is kept out of the lent bytes', () => {
    const bytes = new Uint8Array(encodeFrame(7, { kind: 'raft', unixMs: 1_700_000_000_000, messages }));
    const frame = decodeFrame(7, bytes);
    bytes.fill(0);

    expect(frame).to.deep.equal({ kind: 'raft', unixMs: 1_700_000_000_000, messages });
  });

  it('never throws on a frame with one byte changed', async () => {
    const originals = frames.map((frame) => encodeFrame(7, frame));
    await fc.assert(
      fc.property(fc.nat(originals.length - 1), fc.nat(), fc.nat(255), (which, at, byte) => {
        const bytes = new Uint8Array(originals[which] ?? []);
        bytes[at % bytes.length] = byte;
        const decoded = decodeFrame(7, bytes);
        return typeof decoded === 'string' || frames.some(({ kind }) => kind === decoded.kind);
      }),
      { numRuns: 3000 },
    );
  });
});

describe('wire: snapshots', () => {
  it('packs records into chunks and brings them back in order', () => {
    const records = Array.from({ length: 5000 }, (_, i) => ['key', `k${i}`, 'v'.repeat(200)]);
    const chunks = [...encodeSnapshot(records, 256 * 1024)];

    expect(chunks.length).to.be.greaterThan(3);
    expect([...decodeSnapshot(chunks)]).to.deep.equal(records);
  });

  it('sends a follower the largest chunk that clients can bring about', () => {
    const state = new ClusterState();
    let index = 0;
    const refusals = (session: number, count: number): void => {
      state.apply(
        ++index,
        1,
        { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command: { op: 'OpenSession', nonce: `${session}` } },
        [],
      );
      for (let seq = 1; seq <= count; seq++) {
        // JSON takes six characters for each of these.
        const changes = [{ key: '\u0001'.repeat(1024), value: undefined, delete: false, ifVersion: 1 }];
        state.apply(++index, 1, { session, seq, acked: 0, idempotencyKey: undefined, command: { op: 'TransactKeys', changes } }, []);
      }
    };
    refusals(1, 36);
    refusals(38, 256);
    const [data = new Uint8Array()] = encodeSnapshot(state.freeze().records, 256 * 1024);
    expect(data.length).to.be.greaterThan(2 * 1024 * 1024);

    const frame = { kind: 'raft', unixMs: 1, messages: messages.map((m) => (m.type === 'InstallSnapshot' ? { ...m, data } : m)) } as const;

    expect(decodeFrame(7, encodeFrame(7, frame))).to.be.an('object');
  });

  it('sends a follower a full chunk with a value whose bytes were not UTF-8, and so have tripled', () => {
    const command: Command = { op: 'PutKey', key: '~'.repeat(maxKeyLength), value: '~'.repeat(maxValueLength), ifVersion: undefined };
    const bytes = encodeSessionCommand({ session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command });
    const sent = decodeSessionCommand(bytes.map((byte) => (byte === 0x7e ? 0xff : byte)));
    const state = new ClusterState();
    if (!(sent instanceof Flaw)) state.apply(1, 1, sent, []);
    const before = ['key', 'k', 'v'.repeat(snapshotChunkBytes - 1024)];
    const [data = new Uint8Array()] = encodeSnapshot([before, ...state.snapshot()], snapshotChunkBytes);
    const chunks = messages.flatMap((message) => (message.type === 'InstallSnapshot' ? [{ ...message, data }] : []));

    expect(data.length).to.be.greaterThan(snapshotChunkBytes + 3 * maxValueLength);
    expect(decodeFrame(1, encodeFrame(1, { kind: 'raft', unixMs: 0, messages: chunks }))).to.not.equal('malformed');
  });

  it('refuses a chunk that was cut or has more', () => {
    const [chunk = new Uint8Array()] = encodeSnapshot([['a'], ['b']], 256 * 1024);

    expect(() => [...decodeSnapshot([chunk.subarray(0, chunk.length - 1)])]).to.throw(RangeError);
    expect(() => [...decodeSnapshot([new Uint8Array([...chunk, 0])])]).to.throw(RangeError);
  });
});
