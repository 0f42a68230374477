import { type LogIndex, nodeId, type NodeId, taskId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { modes } from '../../placement/policy.ts';
import type { Agent, Rest } from '../../registry/agent.ts';
import { frozenEntries } from '../../registry/copy-on-write-views.ts';
import type { Registry } from '../../registry/registry.ts';
import type { Batches, StoredBatch } from '../../tasks/batches.ts';
import type { HistoryTable } from '../../tasks/history-table.ts';
import type { StateLimits } from '../../tasks/limits.ts';
import type { Run } from '../../tasks/runs.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import type { Orphan, PurgedTask, TaskTable } from '../../tasks/task-table.ts';
import { isHeld } from '../../tasks/task.ts';
import { type Copies, reportKinds } from '../copies.ts';
import type { Decision, Decisions } from '../decisions.ts';
import type { FirstAnswer, IdempotencyKeys } from '../idempotency.ts';
import type { KeyEntry, KeyValue } from '../key-value.ts';
import type { Lock, Locks } from '../locks.ts';
import type { LoggedVotes } from '../logged-votes.ts';
import type { EpochRecord, EpochTable, JoinRight, MemberRecord, MemberTable } from '../members.ts';
import { type NotifierSetup, type NotifierTable, receiverKinds } from '../notifier.ts';
import { layoutField, type Placement } from '../placement.ts';
import type { Secret, Secrets, StoredSealKey } from '../secrets.ts';
import type { Session, Sessions } from '../sessions.ts';
import type { Token, Tokens } from '../tokens.ts';
import { readAgent, readRest, writeAgent, writeRest } from './agent-record.ts';
import { readBatch, writeBatch } from './batch-record.ts';
import { historyKinds, historyTableRecords, readHistoryTable } from './history-table-records.ts';
import { readLock, writeLock } from './lock-record.ts';
import { readLogbook } from './logbook-records.ts';
import { readSecret, sealedKinds, writeSecrets } from './secret-records.ts';
import { readResults, readSession, writeSession } from './session-record.ts';
import { asLabels, asNumber, asText, readStoredResult, RecordFields, type SnapshotRecord, writeResult } from './snapshot-fields.ts';
import { readOrphan, readSibling, readTask, writeRuns, writeTask } from './task-record.ts';
import { readTeamwork, teamworkKinds, teamworkRecords, type TeamworkTables } from './teamwork-records.ts';
import { readJoinRight, readToken, writeJoinRight, writeToken } from './token-record.ts';
import { readVoteRecord, voteForNewCluster, voteRecords } from './vote-records.ts';
import { readWork, workKinds, workRecords, type WorkTables } from './work-records.ts';

const placementKinds = ['layout', 'autopilot', 'exchange'] as const;

/** None before state version 5, which has the first command that writes one. */
const placementRecords = ({ layout, autopilot, exchanges }: Placement): readonly SnapshotRecord[] => [
  ...(layout === undefined ? [] : [['layout', layout.version, JSON.stringify(layout.value)]]),
  ...(autopilot === undefined ? [] : [['autopilot', autopilot.mode, autopilot.replaceAfterMs, autopilot.stableForMs]]),
  ...exchanges.map((each) => ['exchange', each.old, each.new, each.ts]),
];

function readPlacement(placement: Placement, kind: (typeof placementKinds)[number], fields: RecordFields): void {
  if (kind === 'layout') placement.layout = { version: fields.number(), value: fields.field(layoutField) };
  else if (kind === 'autopilot')
    placement.autopilot = { mode: fields.word(modes), replaceAfterMs: fields.number(), stableForMs: fields.number() };
  else placement.exchanges = [...placement.exchanges, { old: nodeId(fields.text()), new: nodeId(fields.text()), ts: fields.number() }];
}

/** Raised whenever a record's fields change incompatibly. A node reads only the format that it writes. */
const format = 2;
export const recordKinds = [
  'state',
  'key',
  'lock',
  'member',
  'token',
  'epoch',
  'loss',
  'decision',
  'forgotten',
  'vote',
  'voted',
  'secret',
  'access',
  'retired',
  'sealed',
  'split',
  'taken',
  'sealkey',
  ...placementKinds,
  ...workKinds,
  ...teamworkKinds,
  'copy',
  'notifier',
  ...historyKinds,
  'agent',
  'account',
  'purged',
  'orphan',
  'batch',
  'logbook',
  'task',
  'sibling',
  'session',
  'results',
  'idempotent',
  'end',
] as const;
type PartKind = Exclude<
  (typeof recordKinds)[number],
  | 'state'
  | 'lock'
  | 'vote'
  | 'voted'
  | 'logbook'
  | 'task'
  | 'sibling'
  | 'end'
  | (typeof workKinds | typeof teamworkKinds | typeof historyKinds)[number]
>;

const isAmong = <Kind extends string>(kinds: readonly Kind[], kind: string): kind is Kind => kinds.some((one) => one === kind);

interface Parts extends WorkTables, TeamworkTables {
  readonly limits: StateLimits;
  readonly keys: KeyValue;
  readonly locks: Locks;
  readonly registry: Registry;
  readonly tasks: TaskTable;
  readonly batches: Batches;
  readonly sessions: Sessions;
  readonly idempotency: IdempotencyKeys;
  readonly members: MemberTable;
  readonly placement: Placement;
  readonly epochs: EpochTable;
  readonly decisions: Decisions;
  readonly votes: LoggedVotes;
  readonly secrets: Secrets;
  readonly tokens: Tokens;
  readonly copies: Copies;
  readonly notifier: NotifierTable;
  readonly history: HistoryTable;
}

/** A record as it enters the hash of a state. */
export const lineOf = (record: SnapshotRecord): string => `${JSON.stringify(record)}\n`;

/** Source of a snapshot: the tables themselves, or frozen views of them. */
interface View {
  readonly keys: Iterable<KeyEntry>;
  readonly locks: Iterable<Lock>;
  readonly members: Iterable<MemberRecord>;
  readonly tokens: Iterable<readonly [hash: string, right: JoinRight]>;
  readonly epochs: Iterable<EpochRecord>;
  readonly lost: Iterable<NodeId>;
  readonly decisions: Iterable<Decision>;
  readonly forgotten: Iterable<readonly [proposer: number, proposerSeq: number]>;
  readonly votes: Iterable<SnapshotRecord>;
  readonly secrets: Iterable<Secret>;
  readonly access: Iterable<Token>;
  readonly retired: Iterable<string>;
  readonly sealKeys: Iterable<StoredSealKey>;
  readonly placement: Iterable<SnapshotRecord>;
  readonly work: Iterable<SnapshotRecord>;
  readonly teamwork: Iterable<SnapshotRecord>;
  readonly copies: Iterable<SnapshotRecord>;
  readonly notifier: NotifierSetup | undefined;
  readonly history: Iterable<SnapshotRecord>;
  readonly agents: Iterable<Agent>;
  readonly accountRests: Iterable<readonly [account: string, Rest]>;
  readonly purged: Iterable<readonly [StoredTask['id'], PurgedTask]>;
  readonly orphans: Iterable<Orphan>;
  readonly batches: Iterable<StoredBatch>;
  readonly tasks: Iterable<StoredTask>;
  readonly sessions: Iterable<Session>;
  readonly idempotency: Iterable<readonly [string, FirstAnswer]>;
}

interface Moment {
  readonly version: number;
  readonly index: LogIndex;
  readonly ts: number;
}

/** A state as it was at one moment, while commands are applied to it. */
export interface FrozenState {
  /** May be read once, in pieces. */
  readonly records: Iterable<SnapshotRecord>;
  /** Frees the copies kept for this view. The records can't be read afterwards. */
  release(): void;
}

/** The records of the tables. They must be consumed before the tables change. */
export function writeRecords(parts: Parts, at: Moment): Iterable<SnapshotRecord> {
  const { keys, members, registry, tasks, sessions, idempotency } = parts;
  const tokens = members.tokens();
  const agents = registry.all();
  const purged = tasks.purgedIds();
  const orphans = tasks.orphans();
  return write({ keys, members: members.all(), tokens, ...smallOf(parts), agents, purged, orphans, tasks, sessions, idempotency }, at);
}

/** Tables that are small enough to be copied. */
const smallOf = ({ epochs, decisions, secrets, tokens, placement, ...tables }: Parts) => ({
  locks: tables.locks.all(),
  teamwork: teamworkRecords(tables),
  work: workRecords(tables),
  placement: placementRecords(placement),
  copies: copyRecords(tables.copies),
  notifier: tables.notifier.setup,
  history: historyTableRecords(tables.history),
  epochs: [...epochs.all()],
  lost: epochs.lost,
  accountRests: [...tables.registry.accountRests],
  batches: [...tables.batches.all()],
  decisions: [...decisions.all()],
  forgotten: [...decisions.forgotten()],
  votes: voteRecords(tables.votes),
  secrets: [...secrets.all()],
  access: [...tokens.all()],
  retired: [...tokens.retired],
  sealKeys: [...secrets.keys()],
});

/**
 * The same records, for reading while commands are applied. The large tables keep the old versions of records that
 * change meanwhile. The small tables are copied. That takes a few milliseconds with a million keys and tasks.
 */
export function freezeRecords(parts: Parts, at: Moment): FrozenState {
  const { keys, members, registry, tasks, sessions, idempotency } = parts;
  const large = {
    keys: keys.freeze(),
    agents: registry.freeze(),
    tasks: tasks.freeze(),
    sessions: sessions.freeze(),
  };
  const small = {
    members: members.all(),
    tokens: [...members.tokens()],
    ...smallOf(parts),
    purged: frozenEntries(tasks.purgedIds()),
    orphans: [...tasks.orphans()],
    idempotency: idempotency.freeze(),
  };
  return {
    records: write({ ...large, ...small }, at),
    release() {
      for (const view of Object.values(large)) view.release();
    },
  };
}

/**
 * Writes everything that the log has produced, without derived data. Keys, agents and tasks are sorted; sessions,
 * idempotency keys and purged ids are in the order in which they expire. So two nodes with the same state write the
 * same records, and a restored node behaves exactly like one that never stopped.
 */
function* write(view: View, at: Moment): Generator<SnapshotRecord, void, undefined> {
  let count = 0;
  for (const record of body(view, at)) {
    count += 1;
    yield record;
  }
  yield ['end', count];
}

function* body(view: View, at: Moment): Generator<SnapshotRecord, void, undefined> {
  // State version 1 was not written.
  yield at.version < versionWith.snapshotHead ? ['state', format, at.index, at.ts] : ['state', format, at.index, at.ts, at.version];
  // First, so that a node can check them before it takes the rest from a leader.
  if (at.version >= versionWith.snapshotHead) yield* epochsIn(view);
  for (const { key, value, version, ttlMs } of view.keys)
    yield ttlMs === undefined ? ['key', key, value, version] : ['key', key, value, version, ttlMs];
  for (const lock of view.locks) yield writeLock(lock);
  for (const member of view.members) yield writeMember(member);
  for (const [hash, right] of view.tokens) yield writeJoinRight(hash, right);
  if (at.version < versionWith.snapshotHead) yield* epochsIn(view);
  for (const decision of view.decisions) yield writeDecision(decision);
  for (const [proposer, proposerSeq] of view.forgotten) yield ['forgotten', proposer, proposerSeq];
  yield* view.votes;
  for (const token of view.access) yield writeToken(token);
  for (const id of view.retired) yield ['retired', id];
  yield* writeSecrets(view.secrets, view.sealKeys);
  yield* view.placement;
  if (at.version >= versionWith.queues) yield* view.work;
  yield* view.teamwork;
  yield* view.copies;
  if (view.notifier !== undefined) yield writeNotifier(view.notifier);
  if (at.version >= versionWith.history) yield* view.history;
  for (const agent of view.agents) yield writeAgent(agent);
  for (const [account, rest] of view.accountRests) yield ['account', account, ...writeRest(rest)];
  for (const [id, { digest, state, ts }] of view.purged) yield ['purged', id, digest, state, ts];
  for (const { task, fence, index, ts, result } of view.orphans) yield ['orphan', task, fence, index, ts, result];
  for (const batch of view.batches) yield writeBatch(batch);
  if (at.version >= versionWith.runsInSnapshots) yield* writeRuns(view.tasks);
  else for (const task of view.tasks) yield writeTask(task);
  for (const session of view.sessions) yield* writeSession(session);
  for (const [key, { fingerprint, ts, result, by }] of view.idempotency)
    yield ['idempotent', key, fingerprint, ts, writeResult(result), ...(by === undefined ? [] : [by])];
}

function* epochsIn({ epochs, lost }: View): Generator<SnapshotRecord> {
  for (const { configuration, certificate } of epochs) yield ['epoch', configuration, certificate ?? null];
  for (const voter of lost) yield ['loss', voter];
}

function writeMember({ nodeId: id, name, http, peer, promote, labels, spare }: MemberRecord): SnapshotRecord {
  const record = ['member', id, name, http, peer, promote];
  if (labels === undefined && spare === undefined) return record;
  return [...record, labels === undefined ? null : Object.entries(labels), ...(spare === undefined ? [] : [spare])];
}

function readMember(fields: RecordFields): MemberRecord {
  const address = { nodeId: nodeId(fields.text()), name: fields.text(), http: fields.text(), peer: fields.text() };
  const promote = fields.boolean();
  const labels = fields.maybe(asLabels);
  const spare = fields.maybe((each) => each.boolean());
  return { ...address, promote, ...(labels === undefined ? {} : { labels }), ...(spare === undefined ? {} : { spare }) };
}

/** Records about the old members and their clients, which a new cluster with other members must not use, or can't. */
const kindsOfMembers = ['member', 'token', 'access', 'retired', 'epoch', 'loss', 'decision', 'forgotten', 'sealkey', ...sealedKinds];
const ofMembers: ReadonlySet<unknown> = new Set([...kindsOfMembers, ...placementKinds, 'handlekey', 'copy', 'notifier', 'voted']);

/**
 * The same state for a new cluster with other members. It leaves out the old members' addresses, tokens and decisions,
 * and sealed secrets, whose shares only the old members have. It locks secrets in clear text, because none of the new
 * members has approved their release.
 */
export function* forNewCluster(records: Iterable<SnapshotRecord>): Generator<SnapshotRecord, void, undefined> {
  let count = 0;
  for (const record of records) {
    const [kind, name = null, value = null, version = null] = record;
    const kept = kind === 'vote' ? voteForNewCluster(record) : record;
    if (ofMembers.has(kind) || kept === undefined) continue;
    if (kind === 'end') yield ['end', count];
    else yield kind === 'secret' ? [kind, name, value, version, null] : kept;
    count += 1;
  }
}

/**
 * True for records that contain a secret, or the hash of a request that stored one. A short value can be
 * guessed from the hash.
 */
export const tellsSecret = ([kind, , fingerprint]: SnapshotRecord): boolean =>
  kind === 'secret' ||
  kind === 'handlekey' ||
  kind === 'notifier' ||
  sealedKinds.some((sealed) => sealed === kind) ||
  (kind === 'idempotent' && /^Put(Secret|Notifier):/.test(String(fingerprint)));

type Begin = (index: LogIndex, ts: number, version: number) => void;

/** Fills an empty state, record by record. */
export class RecordReader {
  readonly #parts: Parts;
  readonly #begin: Begin;
  #count = 0;
  #hasEnded = false;
  /** The current session. Its results follow it, and it joins the table once they are complete. */
  #session: Session | undefined;
  /** The siblings of the newest task. They join the table together, at the next record of another kind. */
  #siblings: [StoredTask, ...StoredTask[]] | undefined;
  /** The records of the next task's logbook. */
  readonly #logbook: SnapshotRecord[] = [];

  /** @param begin receives the snapshot's index, time and state version before all other records. */
  constructor(parts: Parts, begin: Begin) {
    this.#parts = parts;
    this.#begin = begin;
  }

  /** @throws RangeError if the record is malformed or out of order. */
  take(record: SnapshotRecord): void {
    const fields = new RecordFields(record);
    const kind = fields.word(recordKinds);
    if (this.#hasEnded || (kind === 'state') !== (this.#count === 0))
      throw new RangeError(`unexpected ${kind} record: a snapshot begins with one state record and ends with one end record`);
    if (kind === 'sibling') this.#takeSibling(fields);
    else if (kind === 'logbook') this.#logbook.push(record);
    else this.#takeOther(kind, fields);
    this.#count += 1;
  }

  #takeSibling(fields: RecordFields): void {
    const task = readSibling(fields, this.#siblings?.at(-1) ?? this.#parts.tasks.newest);
    if (this.#siblings === undefined) this.#siblings = [task];
    else this.#siblings.push(task);
  }

  #takeOther(kind: Exclude<(typeof recordKinds)[number], 'sibling' | 'logbook'>, fields: RecordFields): void {
    if (this.#siblings !== undefined) restoreRun(this.#parts, this.#siblings);
    this.#siblings = undefined;
    if (kind === 'results') {
      readResults(fields, this.#session);
    } else {
      if (this.#session !== undefined) this.#parts.sessions.restore(this.#session);
      this.#session = kind === 'session' ? readSession(fields) : undefined;
    }
    if (kind === 'state') readHeader(fields, this.#begin);
    else if (kind === 'task') restoreRun(this.#parts, [this.#withLogbook(readTask(fields))]);
    else if (kind === 'end') this.#hasEnded = fields.number() === this.#count;
    else if (kind === 'lock') this.#parts.locks.put(readLock(fields));
    else if (kind === 'vote' || kind === 'voted') readVoteRecord(this.#parts.votes, kind, fields);
    else if (isAmong(workKinds, kind)) readWork(this.#parts, kind, fields);
    else if (isAmong(teamworkKinds, kind)) readTeamwork(this.#parts, kind, fields);
    else if (isAmong(historyKinds, kind)) readHistoryTable(this.#parts.history, kind, fields);
    else readPart(this.#parts, kind, fields);
  }

  #withLogbook(task: StoredTask): StoredTask {
    return this.#logbook.length === 0 ? task : task.with({ extras: { ...task.extras, logbook: readLogbook(this.#logbook.splice(0)) } });
  }

  /** @throws RangeError if records are missing. */
  finish(): void {
    if (!this.#hasEnded) throw new RangeError('the snapshot is incomplete');
  }
}

function readHeader(fields: RecordFields, begin: Begin): void {
  const found = fields.number();
  if (found !== format) throw new RangeError(`the snapshot has format ${found}; this release reads format ${format}`);
  begin(fields.number(), fields.number(), fields.isAtEnd ? 1 : fields.number());
}

function readPart(parts: Parts, kind: PartKind, fields: RecordFields): void {
  const { limits, keys, registry, tasks, idempotency, members, epochs, decisions, secrets, tokens } = parts;
  switch (kind) {
    case 'key':
      keys.put(fields.text(), fields.text(), fields.number(), fields.maybe(asNumber));
      break;
    case 'member':
      members.put(readMember(fields));
      break;
    case 'token':
      members.putToken(fields.text(), readJoinRight(fields));
      break;
    case 'epoch':
      epochs.add(readEpoch(fields));
      break;
    case 'loss':
      epochs.noteLoss(nodeId(fields.text()));
      break;
    case 'decision':
      decisions.restore(readDecision(fields));
      break;
    case 'forgotten':
      decisions.forget(fields.number(), fields.number());
      break;
    case 'access':
      tokens.put(readToken(fields));
      break;
    case 'retired':
      tokens.retire(fields.text());
      break;
    case 'secret':
    case 'sealed':
    case 'split':
    case 'taken':
    case 'sealkey':
      readSecret(secrets, kind, fields);
      break;
    case 'layout':
    case 'autopilot':
    case 'exchange':
      readPlacement(parts.placement, kind, fields);
      break;
    case 'copy':
      readCopy(parts.copies, fields);
      break;
    case 'notifier':
      parts.notifier.setup = readNotifier(fields);
      break;
    case 'agent':
      registry.restore(readAgent(fields));
      break;
    case 'account':
      registry.accountRests.set(fields.text(), readRest(fields));
      break;
    case 'purged':
      tasks.restorePurged(taskId(fields.text()), { digest: fields.text(), state: fields.taskState(), ts: fields.number() });
      break;
    case 'orphan':
      tasks.addOrphan(readOrphan(fields), limits);
      break;
    case 'batch':
      parts.batches.put(readBatch(fields));
      break;
    case 'idempotent':
      idempotency.restore(fields.text(), readFirstAnswer(fields));
      break;
    case 'session':
    case 'results':
  }
}

function restoreRun({ tasks, registry }: Parts, run: Run): void {
  const [task] = run;
  tasks.add(run);
  // An agent's load is not in its record: it follows from the tasks.
  if (isHeld(task.state) && task.agent !== undefined) registry.changeLoad(task.agent, run.length);
}

const readFirstAnswer = (fields: RecordFields): FirstAnswer => ({
  fingerprint: fields.text(),
  ts: fields.number(),
  result: readStoredResult(new RecordFields(fields.list())),
  by: fields.isAtEnd ? undefined : fields.text(),
});

const readEpoch = (fields: RecordFields): EpochRecord => ({ configuration: fields.text(), certificate: fields.maybe(asText) });

const copyRecords = (copies: Copies): readonly SnapshotRecord[] =>
  reportKinds.flatMap((kind) => {
    const report = copies.get(kind);
    return report === undefined ? [] : [['copy', kind, report.ts, report.index, report.stateHash, report.tookMs, report.ageMs]];
  });

function readCopy(copies: Copies, fields: RecordFields): void {
  const kind = fields.word(reportKinds);
  copies.set(kind, {
    ts: fields.number(),
    index: fields.number(),
    stateHash: fields.text(),
    tookMs: fields.number(),
    ageMs: fields.number(),
  });
}

const writeDecision = (decision: Decision): SnapshotRecord => {
  const { proposal, kind, subject, payloadDigest, epoch, proposer, proposerSeq, index, ts } = decision;
  return ['decision', proposal, kind, subject, payloadDigest, epoch, proposer, proposerSeq, index, ts];
};

const readDecision = (fields: RecordFields): Decision => ({
  proposal: fields.text(),
  kind: fields.text(),
  subject: fields.text(),
  payloadDigest: fields.text(),
  epoch: fields.number(),
  proposer: fields.number(),
  proposerSeq: fields.number(),
  index: fields.number(),
  ts: fields.number(),
});

const writeNotifier = (setup: NotifierSetup): SnapshotRecord => [
  'notifier',
  setup.kind,
  setup.url,
  setup.secret ?? null,
  setup.stalledAfterMs,
  setup.index,
  setup.sinceTs,
  setup.owesTest,
  setup.deliveredTs ?? null,
  setup.failure ?? null,
];

const readNotifier = (fields: RecordFields): NotifierSetup => ({
  kind: fields.word(receiverKinds),
  url: fields.text(),
  secret: fields.maybe(asText),
  stalledAfterMs: fields.number(),
  index: fields.number(),
  sinceTs: fields.number(),
  owesTest: fields.boolean(),
  deliveredTs: fields.maybe(asNumber),
  failure: fields.maybe(asText),
});
