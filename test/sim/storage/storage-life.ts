import { EventQueue } from '../../../sim/event-queue.ts';
import { VirtualDisk } from '../../../sim/storage/virtual-disk.ts';
import { VirtualEngine } from '../../../sim/storage/virtual-engine.ts';
import { SeededRandom } from '../../../src/core/random.ts';
import type { Entry, HardState } from '../../../src/raft/messages.ts';
import type { StorageEngine } from '../../../src/storage/engine.ts';
import { openStore } from '../../../src/storage/opening.ts';
import { call, type Routine, runRoutine } from '../../../src/storage/routine.ts';
import { Damage } from '../../../src/storage/storage-error.ts';
import type { RaftStore, VoteChange, VoteStore } from '../../../src/storage/store.ts';
import { entry, identity, meta, n1 } from '../../support/storage.ts';

/** The expected contents of a store. */
interface Model {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  readonly compactedIndex: number;
  readonly compactedTerm: number;
  readonly snapshot: { readonly index: number; readonly chunks: readonly Uint8Array[] } | undefined;
  /** Votes by the one byte of their keys. */
  readonly votes: ReadonlyMap<number, number>;
}

const empty: Model = {
  hardState: { currentTerm: 0, votedFor: undefined, commitIndex: 0, rejoining: 0 },
  entries: [],
  compactedIndex: 0,
  compactedTerm: 0,
  snapshot: undefined,
  votes: new Map(),
};

/** An operation on a store, and its expected contents after it. */
interface Operation {
  readonly begin: (store: RaftStore & VoteStore, done: (error: Error | undefined) => void) => void;
  readonly after: Model;
  /** True if no other operation may run at the same time. */
  readonly isAlone: boolean;
}

export interface Life {
  /** The broken promise, if any. */
  readonly broken: string | undefined;
  readonly crashes: number;
  /** Crashes that lost an unacknowledged write, and those that kept a part of one. */
  readonly takenBack: number;
  readonly kept: number;
  /** Flipped bits that opening detected, and those without an effect. */
  readonly noticed: number;
  readonly harmless: number;
}

interface LifeOptions {
  readonly mayFlip: boolean;
  /** Lets a test break the engine. */
  readonly wrap?: (engine: StorageEngine) => StorageEngine;
}

/**
 * Runs the production store on one virtual disk, through crashes and, with `mayFlip`, damage. After each crash the
 * store must have all acknowledged data, and optionally a prefix of the data in flight. A damaged store may refuse to
 * open instead.
 */
export function live(seed: number, options: LifeOptions): Life {
  const lives = new Lives(seed, options);
  for (let round = 0; round < 12; round++) {
    const broken = lives.next();
    if (broken !== undefined) return { ...lives.counts, broken };
  }
  return { ...lives.counts, broken: undefined };
}

interface Opened {
  readonly store: RaftStore & VoteStore;
  readonly model: Model;
}

class Lives {
  readonly counts = { crashes: 0, takenBack: 0, kept: 0, noticed: 0, harmless: 0 };
  readonly #random: SeededRandom;
  readonly #options: LifeOptions;
  readonly #queue = new EventQueue();
  readonly #disk = new VirtualDisk();
  /** The possible contents after a crash, from the last acknowledged state to that with all writes in flight. */
  #expected: readonly Model[] = [empty];
  /** True if a bit was flipped since the store was last opened. */
  #isFlipped = false;
  /** True if the power stayed on when the process ended. */
  #wasKilled = false;
  #number = 0;

  constructor(seed: number, options: LifeOptions) {
    this.#random = new SeededRandom(seed);
    this.#options = options;
  }

  /** Opens the store, checks it, works with it for a while and crashes. Returns the broken promise, if any. */
  next(): string | undefined {
    const life = ++this.#number;
    const after = (delayUs: () => number) => (job: () => void) =>
      this.#queue.after(delayUs(), () => {
        if (this.#number === life) job();
      });
    const engine = new VirtualEngine(this.#disk, { later: after(() => 1 + this.#random.below(1000)), soon: after(() => 1) });
    const { opened, refusal } = this.#open(engine);
    let broken: string | undefined;
    if (refusal !== undefined) broken = this.#onRefused(refusal);
    else if (opened !== undefined) broken = this.#onOpened(opened);
    engine.stop();
    this.#crash();
    return broken;
  }

  #open(engine: StorageEngine): { readonly opened: Opened | undefined; readonly refusal: Error | undefined } {
    const { wrap = (same) => same } = this.#options;
    const end: { opened: Opened | undefined; refusal: Error | undefined } = { opened: undefined, refusal: undefined };
    runRoutine(open(this.#disk, wrap(engine)), (outcome) => {
      if ('value' in outcome) end.opened = outcome.value;
      else if (outcome.error instanceof Damage) end.refusal = outcome.error;
      else throw outcome.error;
    });
    // The process may also end while the store is being opened. That is more likely after a kill, when files may still
    // be in memory only.
    const untilUs =
      this.#random.below(this.#wasKilled ? 2 : 8) === 0 ? this.#queue.nowUs + this.#random.below(2000) : Number.MAX_SAFE_INTEGER;
    while (end.opened === undefined && end.refusal === undefined && this.#queue.step(untilUs));
    return end;
  }

  #onRefused({ message }: Error): string | undefined {
    if (!this.#isFlipped) return `rejected, although no damage was injected: ${message}`;
    this.counts.noticed++;
    this.#isFlipped = false;
    this.#disk.erase();
    this.#expected = [empty];
    return undefined;
  }

  #onOpened({ store, model }: Opened): string | undefined {
    const found = this.#expected.findIndex((candidate) => isSame(candidate, model));
    if (found < 0) return `holds ${JSON.stringify(summary(model))} instead of ${JSON.stringify(this.#expected.map(summary))}`;
    if (this.#isFlipped) this.counts.harmless++;
    else if (this.#expected.length > 1) this.counts[found === 0 ? 'takenBack' : 'kept']++;
    this.#isFlipped = false;
    this.#expected = work(store, model, this.#random, this.#queue);
    return undefined;
  }

  #crash(): void {
    this.counts.crashes++;
    this.#wasKilled = this.#random.below(4) === 0;
    if (this.#wasKilled) this.#disk.kill(this.#random);
    else this.#disk.crash(this.#random);
    if (!this.#options.mayFlip || this.#isFlipped || this.#random.below(2) === 0) return;
    this.#disk.flip(this.#random);
    this.#isFlipped = true;
  }
}

function* open(disk: VirtualDisk, engine: StorageEngine): Routine<Opened> {
  disk.mount();
  const { store, state, votes } = yield* openStore(engine, { directory: 'here', identity });
  const { snapshot, ...rest } = state;
  const chunks: Uint8Array[] = [];
  for (let chunk = 0; chunk < (snapshot?.chunks ?? 0); chunk++) {
    const data = yield* call<Uint8Array | undefined>((done) => store.readChunk(snapshot?.meta.index ?? 0, chunk, done));
    chunks.push(data ?? new Uint8Array(0));
  }
  const held = new Map(votes.map(({ key, value }) => [key[0] ?? 0, value[0] ?? 0]));
  return { store, model: { ...rest, snapshot: snapshot && { index: snapshot.meta.index, chunks }, votes: held } };
}

/** Works with a store for a while. Returns the contents that it may have if the process then ends. */
function work(store: RaftStore & VoteStore, start: Model, random: SeededRandom, queue: EventQueue): readonly Model[] {
  let expected: readonly Model[] = [start];
  let isAlone = false;
  const operations = random.below(40);
  for (let i = 0; i < operations; i++) {
    const last = expected.at(-1) ?? start;
    const operation = drawOperation(last, random);
    // Snapshots and compactions run alone, so that the expected contents after them are certain.
    const mayWait = isAlone || operation.isAlone ? 0 : 2;
    while (expected.length - 1 > mayWait && queue.step(Number.MAX_SAFE_INTEGER));
    ({ isAlone } = operation);
    expected = [...expected, operation.after];
    operation.begin(store, (error) => {
      if (error !== undefined) throw error;
      expected = expected.slice(1);
    });
    for (let steps = random.below(5); steps > 0; steps--) queue.step(Number.MAX_SAFE_INTEGER);
  }
  for (let steps = random.below(6); steps > 0; steps--) queue.step(Number.MAX_SAFE_INTEGER);
  return expected;
}

function drawOperation(model: Model, random: SeededRandom): Operation {
  const ends = model.entries.map(({ index }) => index);
  const [first = 0] = ends;
  const lastIndex = ends.at(-1) ?? model.compactedIndex;
  const newSnapshot = ends.findLast((index) => index > (model.snapshot?.index ?? 0));
  const covered = ends.filter((index) => index <= (model.snapshot?.index ?? 0));
  switch (random.below(12)) {
    case 0:
      if (newSnapshot !== undefined) return snapshotOperation(model, newSnapshot, random);
      break;
    case 1:
      if (covered.length > 0) return compactOperation(model, covered[random.below(covered.length)] ?? first);
      break;
    case 2:
      return installOperation(model, lastIndex + 1 + random.below(5), random);
    case 3:
    case 4:
      return voteOperation(model, random);
  }
  return saveOperation(model, random);
}

function saveOperation(model: Model, random: SeededRandom): Operation {
  const cut = random.below(4) === 0 ? random.below(model.entries.length + 1) : model.entries.length;
  const kept = model.entries.slice(0, cut);
  const currentTerm = model.hardState.currentTerm + random.below(2);
  let index = kept.at(-1)?.index ?? model.compactedIndex;
  const entries = Array.from({ length: random.below(4) }, () => {
    const count = 1 + random.below(3);
    index += count;
    const length = random.below(20) === 0 ? 20_000 : random.below(200);
    return entry(index, { term: currentTerm, count, data: new Uint8Array(length).fill(random.below(256)) });
  });
  const votedFor = random.below(2) === 0 ? n1 : undefined;
  const hardState = currentTerm > model.hardState.currentTerm ? { ...model.hardState, currentTerm, votedFor } : model.hardState;
  const isLogSame = entries.length === 0;
  return {
    begin: (store, done) => store.save({ hardState, entries }, done),
    after: { ...model, hardState, entries: isLogSame ? model.entries : [...kept, ...entries] },
    isAlone: false,
  };
}

function voteOperation(model: Model, random: SeededRandom): Operation {
  const votes = new Map(model.votes);
  const changes = Array.from({ length: 1 + random.below(3) }, (): VoteChange => {
    const key = random.below(20);
    const value = random.below(4) === 0 ? undefined : random.below(256);
    if (value === undefined) votes.delete(key);
    else votes.set(key, value);
    return { key: Uint8Array.of(key), value: value === undefined ? undefined : new Uint8Array(30).fill(value) };
  });
  return { begin: (store, done) => store.saveVotes(changes, done), after: { ...model, votes }, isAlone: false };
}

const termAt = (model: Model, index: number): number => model.entries.find((e) => e.index === index)?.term ?? model.compactedTerm;

const drawChunks = (random: SeededRandom): readonly Uint8Array[] =>
  Array.from({ length: 1 + random.below(3) }, () => new Uint8Array(random.below(500)).fill(random.below(256)));

function snapshotOperation(model: Model, index: number, random: SeededRandom): Operation {
  const chunks = drawChunks(random);
  return {
    begin: (store, done) => store.saveSnapshot(meta(index, termAt(model, index)), chunks, done),
    after: { ...model, snapshot: { index, chunks } },
    isAlone: true,
  };
}

function compactOperation(model: Model, index: number): Operation {
  const term = termAt(model, index);
  return {
    begin: (store, done) => store.compact(index, term, done),
    after: { ...model, entries: model.entries.filter((e) => e.index > index), compactedIndex: index, compactedTerm: term },
    isAlone: true,
  };
}

function installOperation(model: Model, index: number, random: SeededRandom): Operation {
  const chunks = drawChunks(random);
  const term = model.hardState.currentTerm;
  const snapshot = meta(index, term);
  return {
    begin: (store, done) => {
      const step = (chunk: number) => (error: Error | undefined) => {
        const data = chunks[chunk];
        if (error !== undefined || data === undefined) return done(error);
        store.save({ snapshotChunk: { snapshot, chunk, chunks: chunks.length, data } }, step(chunk + 1));
      };
      step(0)(undefined);
    },
    after: { ...model, entries: [], compactedIndex: index, compactedTerm: term, snapshot: { index, chunks } },
    isAlone: true,
  };
}

const isSame = (a: Model, b: Model): boolean => text(a) === text(b);

const text = ({ hardState: h, entries, compactedIndex, compactedTerm, snapshot, votes }: Model): string =>
  JSON.stringify([
    [h.currentTerm, h.votedFor, h.commitIndex, h.rejoining],
    entries.map(({ index, term, count, kind, data }) => [index, term, count, kind, base64(data)]),
    [compactedIndex, compactedTerm],
    snapshot && [snapshot.index, snapshot.chunks.map(base64)],
    [...votes].toSorted(([a], [b]) => a - b),
  ]);

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

const summary = ({ hardState, entries, compactedIndex, snapshot }: Model): unknown => ({
  term: hardState.currentTerm,
  from: compactedIndex,
  to: entries.at(-1)?.index,
  snapshot: snapshot?.index,
});
