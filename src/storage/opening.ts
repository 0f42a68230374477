import type { Logger } from '../core/logger.ts';
import { isAsNew } from '../raft/raft-log.ts';
import { isCertainLoss, uncertainLoss } from '../raft/rejoin-state.ts';
import { DurableStore } from './durable-store.ts';
import type { Operation, StorageEngine } from './engine.ts';
import { decodeSlots, encodeSlot, type GuardSlot, slotOf } from './guard.ts';
import { chunkKey, entryKey, headKey, identityKey, kinds, snapshotFile, type SnapshotId, snapshotKey, voteKey } from './keys.ts';
import {
  checksumOf,
  decodeIdentity,
  encodeHead,
  encodeIdentity,
  encodeSnapshot,
  encodeVote,
  formatVersion,
  type Head,
  oldestFormat,
  type SnapshotHead,
  type StoreIdentity,
  termOf,
  VoteLedger,
} from './records.ts';
import {
  checkSnapshot,
  ChunkCheck,
  compare,
  guardedHead,
  LogReader,
  readHead,
  readSnapshot,
  type Recovered,
  Recovery,
  type StoredHead,
  VoteReader,
} from './recovery.ts';
import { call, type Routine } from './routine.ts';
import { Damage, type SalvagedState, StorageError } from './storage-error.ts';
import type { Checkable, RaftStore, StoredState, VoteRecord, VoteStore } from './store.ts';

export interface OpenOptions {
  /** Used in messages. */
  readonly directory: string;
  readonly identity: StoreIdentity;
  readonly logger?: Logger | undefined;
  /** `rejoining` of a store that is created here (see `HardState`); by default 0. */
  readonly rejoining?: number;
  /** The intact part of a damaged store. The new store continues from it, and `rejoining` is the number of the loss. */
  readonly kept?: SalvagedState | undefined;
  /** The last opening that the node knows of. An older store is rejected as damaged. */
  readonly last?: Opening | undefined;
}

/**
 * `rejoining` of a new store: a number that identifies the loss of the one before. Without a trace of one the node is
 * new, or only its key and settings were put on a new disk. A node that is alone can only be new. `awaitsFounders`:
 * nothing says that this is its first start, so it asks the other founders.
 */
export const lossOf = (hadStore: boolean, isAlone: boolean, nonce: () => number, awaitsFounders = false): number =>
  hadStore ? nonce() : isAlone ? 0 : uncertainLoss(awaitsFounders ? 'empty-volume' : 'maybe-new', nonce());

/**
 * One opening of a node's store. Openings are ordered by `life`, which grows with each store that the node creates,
 * then by `boot`.
 */
export interface Opening {
  readonly life: number;
  readonly boot: number;
}

export interface OpenedStore extends Opening {
  readonly store: RaftStore & VoteStore & Checkable;
  readonly state: StoredState;
  /** All saved records of the votes. */
  readonly votes: readonly VoteRecord[];
  /** Includes this opening. Durable before anything else is written. */
  readonly boot: number;
}

/** Keys deleted in one write. */
const keysPerDeletion = 10_000;

/**
 * Opens the store on an engine: checks every record, restores a last write that only the guard has, and counts the
 * boot. Creates a store if there is none. Throws Damage, or StorageError if the store belongs to another node.
 */
export function* openStore(engine: StorageEngine, options: OpenOptions): Routine<OpenedStore> {
  const found = yield* recover(engine, options);
  return opened(engine, options, found === undefined ? yield* begin(engine, options) : yield* resume(engine, found, options));
}

function opened(engine: StorageEngine, { directory }: OpenOptions, recovered: Recovered): OpenedStore {
  const { head, snapshot, entries } = recovered;
  const state: StoredState = {
    hardState: head.hardState,
    snapshot: snapshot && { meta: snapshot.meta, chunks: snapshot.chunks },
    entries,
    compactedIndex: head.base.index,
    compactedTerm: head.base.term,
  };
  return { store: new DurableStore(directory, engine, recovered), state, votes: recovered.votes, life: head.life, boot: head.boot };
}

/**
 * Opens what is intact of a damaged store, in a copy for reading: the snapshot, and the log after it up to its first
 * damage. Throws Damage if the head is lost, or a snapshot that the log can't replace.
 */
export function* openIntactPart(engine: StorageEngine, options: OpenOptions): Routine<OpenedStore> {
  checkIdentity(options.directory, yield* get(engine, identityKey), options.identity);
  yield* replayGuard(engine);
  const stored = readHead(yield* get(engine, headKey));
  if (stored === undefined) throw new Damage('the head record is missing');
  const snapshot = yield* intactSnapshot(engine, stored.head);
  const head = snapshot === undefined ? { ...stored.head, snapshot } : yield* afterSnapshot(engine, stored.head, snapshot);
  const log = new LogReader(head);
  let isIntact = true;
  const take = (key: Uint8Array, value: Uint8Array): void => {
    if (!isIntact || key[0] !== kinds.entry) return;
    try {
      log.take(key, value);
    } catch {
      isIntact = false;
    }
  };
  yield* call<void>((done) => engine.scan(take, done));
  const { entries, places, end: last } = log;
  const empty = { votes: [], ledger: new VoteLedger(), garbage: [] };
  return opened(engine, options, { head: { ...head, last }, headChecksum: stored.checksum, snapshot, entries, places, ...empty });
}

/** Writes what only the guard has. Each write has a head, and the chain shows if entries before it are lost. */
function* replayGuard(engine: StorageEngine): Routine<void> {
  const known = readHead(yield* get(engine, headKey))?.head.sequence ?? 0;
  const slots = decodeSlots(yield* call((done: Parameters<StorageEngine['readSlots']>[0]) => engine.readSlots(done)));
  for (const { sequence, operations } of slots.toReversed())
    if (sequence > known && operations !== undefined) yield* write(engine, operations);
}

/** Lets the log begin where the snapshot ends, so that damage to the entries before it costs nothing. */
function* afterSnapshot(engine: StorageEngine, head: Head, { meta: { index, term } }: SnapshotHead): Routine<Head> {
  const record = index > head.base.index ? yield* get(engine, entryKey(index)) : undefined;
  return record === undefined || termOf(record) !== term ? head : { ...head, base: { index, term, chain: checksumOf(record) } };
}

/** Undefined if there is none, or if it is damaged and the log still begins at its first entry. Throws Damage. */
function* intactSnapshot(engine: StorageEngine, head: Head): Routine<SnapshotHead | undefined> {
  if (head.snapshot === undefined) return undefined;
  try {
    const snapshot = readSnapshot(head, yield* get(engine, snapshotKey(head.snapshot.id)));
    // Release 0.1.0 keeps the chunks in the database.
    if (snapshot?.lengths === undefined) return snapshot && (yield* moveSnapshot(engine, head.snapshot.id, snapshot));
    yield* checkSnapshot(engine, head.snapshot.id, snapshot.lengths, snapshot.digest);
    return snapshot;
  } catch (error) {
    if (error instanceof Damage && head.base.index === 0) return undefined;
    throw error;
  }
}

interface Found extends Recovered {
  /** True if the guard's slot for the last write is intact. */
  readonly isGuarded: boolean;
}

const get = (engine: StorageEngine, key: Uint8Array): Routine<Uint8Array | undefined> => call((done) => engine.get(key, done));

const write = (engine: StorageEngine, operations: readonly Operation[]): Routine<void> =>
  call((done) => engine.write(operations, { sync: true }, done));

const listFiles = (engine: StorageEngine): Routine<readonly string[]> => call((done) => engine.listFiles(done));

const guard = (engine: StorageEngine, slot: GuardSlot): Routine<void> =>
  call((done) => engine.writeSlot(slotOf(slot.sequence), encodeSlot(slot), done));

/** Checks everything; undefined for a new store. Writes nothing except a last write that only the guard has. */
function* recover(engine: StorageEngine, options: OpenOptions): Routine<Found | undefined> {
  const isKnown = checkIdentity(options.directory, yield* get(engine, identityKey), options.identity);
  const slots = decodeSlots(yield* call((done: Parameters<StorageEngine['readSlots']>[0]) => engine.readSlots(done)));
  let stored: StoredHead | undefined;
  let isCurrent = false;
  try {
    stored = readHead(yield* get(engine, headKey));
    const standing = compare(stored, slots);
    if (standing.type === 'new') {
      // A new store would take such a file for a leftover and delete it, though it may be the last copy of the state.
      if ((yield* listFiles(engine)).length > 0) throw new Damage('only its snapshot is left');
      return undefined;
    }
    if (standing.type === 'replay') {
      yield* write(engine, standing.operations);
      options.logger?.info(
        { directory: options.directory },
        'the last write was incomplete in the database and was restored from the guard',
      );
      stored = readHead(yield* get(engine, headKey));
    }
    if (!isKnown && !checkIdentity(options.directory, yield* get(engine, identityKey), options.identity))
      throw new Damage('the identity record is missing');
    if (stored === undefined) throw new Damage('the head record is missing');
    isCurrent = true;
    const isGuarded = standing.type === 'replay' || standing.isGuarded;
    return { ...(yield* check(engine, stored, options.last)), isGuarded };
  } catch (error) {
    const head = isCurrent ? stored?.head : guardedHead(slots, stored?.head);
    if (error instanceof Damage && head !== undefined && !isOlder(head, options.last)) error.kept = yield* keptOf(engine, head);
    throw error;
  }
}

const isOlder = ({ life, boot }: Head, last: Opening | undefined): boolean =>
  last !== undefined && (life < last.life || (life === last.life && boot < last.boot));

/** Checks every record that the head covers. Throws Damage. */
function* check(engine: StorageEngine, stored: StoredHead, last: Opening | undefined): Routine<Recovered> {
  if (isOlder(stored.head, last))
    throw new Damage(
      'it is older than the store that this node last used; only a single-node cluster may use it, after deleting the file `started` beside it',
    );
  const { snapshot } = stored.head;
  const recovery = new Recovery(stored, snapshot && (yield* get(engine, snapshotKey(snapshot.id))));
  yield* call<void>((done) => engine.scan((key, value) => recovery.take(key, value), done));
  const recovered = recovery.finish();
  const { lengths, digest } = recovered.snapshot ?? {};
  if (snapshot !== undefined && lengths !== undefined && digest !== undefined) yield* checkSnapshot(engine, snapshot.id, lengths, digest);
  return recovered;
}

/** The intact part of a store with damaged entries: its head, and the votes if they match the head. */
function* keptOf(engine: StorageEngine, head: Head): Routine<SalvagedState | undefined> {
  const { hardState, last } = head;
  if (hardState.rejoining > 0 || head.votes === undefined) return undefined;
  const votes = new VoteReader();
  try {
    yield* call<void>((done) => engine.scan((key, value) => (key[0] === kinds.vote ? votes.take(key, value) : undefined), done));
  } catch {
    return undefined;
  }
  const end = { index: last.index, term: last.term };
  const held = hardState.held === undefined || isAsNew(end, hardState.held) ? end : hardState.held;
  return votes.isWhole(head) ? { hardState: { ...hardState, commitIndex: 0, held }, votes: votes.records } : undefined;
}

/** False if there is no identity record yet. */
function checkIdentity(directory: string, record: Uint8Array | undefined, identity: StoreIdentity): boolean {
  if (record === undefined) return false;
  const stored = decodeIdentity(record);
  if (stored === undefined) throw new Damage('the identity record is corrupt');
  const { format, clusterId, nodeId } = stored;
  if (format < oldestFormat || format > formatVersion) {
    const found = `the data directory ${directory} has format ${format} but this release reads formats ${oldestFormat} to ${formatVersion}`;
    throw new StorageError('foreign', `${found}: start it with the release that wrote it.`);
  }
  if (clusterId !== identity.clusterId || nodeId !== identity.nodeId) {
    const found = `this data directory belongs to node ${nodeId} of cluster ${clusterId}, not to node ${identity.nodeId} of cluster ${identity.clusterId}`;
    const isOwn = nodeId === identity.nodeId;
    const next = isOwn ? 'start it with the genesis of its cluster' : `restore its key, or give this node its own instead of ${directory}`;
    throw new StorageError('foreign', `${found}: ${next}.`);
  }
  return true;
}

const lifeAfter = (last: Opening | undefined): number => (last?.life ?? 0) + 1;

/** Creates a store with its first write. */
function* begin(engine: StorageEngine, { identity, rejoining = 0, kept, last }: OpenOptions): Routine<Recovered> {
  const start = { index: 0, term: 0, chain: 0 };
  const hardState =
    kept === undefined ? { currentTerm: 0, votedFor: undefined, commitIndex: 0, rejoining } : { ...kept.hardState, rejoining: -rejoining };
  const operations: Operation[] = [{ type: 'put', key: identityKey, value: encodeIdentity(identity) }];
  const ledger = new VoteLedger();
  const votes = kept?.votes ?? [];
  for (const { key, value } of votes) {
    const record: Operation = { type: 'put', key: voteKey(key), value: encodeVote(key, value) };
    operations.push(record);
    ledger.note(record);
  }
  const head: Head = {
    sequence: 1,
    previous: 0,
    boot: 1,
    // Skips the number of a store with the kept vote, which an interrupted repair may have left on an unmounted disk.
    life: lifeAfter(last) + (isCertainLoss(hardState.rejoining) ? 1 : 0),
    hardState,
    base: start,
    last: start,
    snapshot: undefined,
    votes: ledger.total,
  };
  const headChecksum = yield* writeHead(engine, head, operations);
  return { head, headChecksum, snapshot: undefined, entries: [], places: [], votes, ledger, garbage: [] };
}

/** Counts the boot, upgrades a store of format 3, and deletes leftovers. */
function* resume(engine: StorageEngine, found: Found, { identity, last }: OpenOptions): Routine<Recovered> {
  const { sequence, boot, votes } = found.head;
  const previous = found.headChecksum;
  const counted = { ...found, head: { ...found.head, sequence: sequence + 1, previous, boot: boot + 1 } };
  const { head, snapshot, operations } =
    votes === undefined ? yield* renew(engine, counted, identity, lifeAfter(last)) : { ...counted, operations: [] };
  // The boot's write overwrites the other slot, the only intact one. If that write is torn, an intact slot must remain.
  if (!found.isGuarded) yield* guard(engine, { sequence, previous: found.head.previous, head: previous, operations: undefined });
  const headChecksum = yield* writeHead(engine, head, operations);
  for (let from = 0; from < found.garbage.length; from += keysPerDeletion) {
    const keys = found.garbage.slice(from, from + keysPerDeletion);
    yield* write(
      engine,
      keys.map((key) => ({ type: 'del', key })),
    );
  }
  const current = head.snapshot && snapshotFile(head.snapshot.id);
  for (const name of yield* listFiles(engine)) {
    if (name !== current) yield* call<void>((done) => engine.removeFile(name, done));
  }
  return { ...found, head, snapshot, headChecksum };
}

/** Upgrades a store of format 3: moves the snapshot to a file and adds the votes to the head. */
function* renew(
  engine: StorageEngine,
  { head, snapshot, ledger }: Recovered,
  identity: StoreIdentity,
  life: number,
): Routine<Pick<Recovered, 'head' | 'snapshot'> & { readonly operations: Operation[] }> {
  const operations: Operation[] = [{ type: 'put', key: identityKey, value: encodeIdentity(identity) }];
  const renewed = { ...head, life, votes: ledger.total };
  if (head.snapshot === undefined || snapshot === undefined) return { head: renewed, snapshot, operations };
  const { id } = head.snapshot;
  const moved = yield* moveSnapshot(engine, id, snapshot);
  const value = encodeSnapshot(moved);
  operations.push({ type: 'put', key: snapshotKey(id), value });
  return { head: { ...renewed, snapshot: { id, checksum: checksumOf(value) } }, snapshot: moved, operations };
}

function* writeHead(engine: StorageEngine, head: Head, before: readonly Operation[]): Routine<number> {
  const value = encodeHead(head);
  const checksum = checksumOf(value);
  const operations: Operation[] = [...before, { type: 'put', key: headKey, value }];
  yield* write(engine, operations);
  yield* guard(engine, { sequence: head.sequence, previous: head.previous, head: checksum, operations });
  return checksum;
}

/**
 * Moves the chunks of a format 3 snapshot from the database to a file, and checks them. Returns the snapshot's new
 * record. Throws Damage.
 */
function* moveSnapshot(engine: StorageEngine, id: SnapshotId, snapshot: SnapshotHead): Routine<SnapshotHead> {
  const chunks = new ChunkCheck();
  const lengths: number[] = [];
  // A crash during an earlier upgrade may have left a file.
  yield* call<void>((done) => engine.removeFile(snapshotFile(id), done));
  const append = (parts: readonly Uint8Array[], sync: boolean): Routine<void> =>
    call((done) => engine.appendFile(snapshotFile(id), parts, { sync }, done));
  for (let chunk = 0; chunk < snapshot.chunks; chunk++) {
    const record = yield* call<Uint8Array | undefined>((done) => engine.get(chunkKey(id, chunk), done));
    lengths.push(chunks.take(record ?? new Uint8Array(0)).length);
    if (record !== undefined) yield* append([record], false);
  }
  chunks.finish(snapshot.digest);
  yield* append([], true);
  return { ...snapshot, lengths };
}
