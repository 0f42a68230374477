import type { NodeId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { decodeSlots } from '../../src/storage/guard.ts';
import { entryIndex, entryKey, headKey, kinds } from '../../src/storage/keys.ts';
import { emptyDisk } from '../../src/storage/memory-store.ts';
import { lossOf, type OpenedStore, openStore } from '../../src/storage/opening.ts';
import { decodeHead, type Head, termOf } from '../../src/storage/records.ts';
import { call, type Routine, runRoutine } from '../../src/storage/routine.ts';
import { markerName, openingIn, openingText, startsName } from '../../src/storage/start-files.ts';
import { Damage, damaged, type SalvagedState, mayBeginAnew } from '../../src/storage/storage-error.ts';
import { hold } from '../violation.ts';
import { rewriteOne } from './damage.ts';
import { SideFiles } from './side-files.ts';
import type { Durable, OpenedDisk, SimulatedDisk } from './simulated-disk.ts';
import { VirtualDisk } from './virtual-disk.ts';
import { type Timing, VirtualEngine } from './virtual-engine.ts';

const atOnce: Timing = { later: (job) => job(), soon: (job) => job() };

/** Damage to a disk that has not been opened since. */
interface UnseenDamage {
  /** The data that was durable before the damage. */
  readonly durable: Durable;
  /**
   * Sequence number of the last write that both copies of the guard had. Damage to one copy must not hide the loss of
   * this write.
   */
  readonly sequence: number;
}

/** A disk with the production store, including its records, guard, recovery and handling of damage. */
export class LevelDisk implements SimulatedDisk {
  readonly files = new SideFiles();
  readonly #node: NodeId;
  readonly #random: SeededRandom;
  /** Apart from `#random`, so that power losses on a copy don't change the run. */
  readonly #copyRandom = new SeededRandom(1);
  #disk = new VirtualDisk();
  /** The disk when the process last ended, and before the last opening. */
  #stopped: VirtualDisk | undefined;
  #older: VirtualDisk | undefined;
  #engine: VirtualEngine | undefined;
  /** True once a store was opened here. */
  #hasLived = false;
  /** True while the directory says that the node has never run. */
  #isUnused = true;
  /** The marker as the last opening wrote it. A node changes it if it finds that its files are an older copy. */
  #marker: string | undefined;
  #damage: UnseenDamage | undefined;
  /** Chooses the entry that rots while the process runs. */
  #rot: SeededRandom | undefined;
  #decoded: { readonly record: Uint8Array; readonly head: Head | undefined } | undefined;

  constructor(node: NodeId, random: SeededRandom) {
    this.#node = node;
    this.#random = random;
  }

  get durable(): Durable {
    if (this.#damage !== undefined) return this.#damage.durable;
    const head = this.#head();
    if (head !== undefined) return { hardState: head.hardState, lastIndex: head.last.index, isWhole: head.hardState.rejoining === 0 };
    return { hardState: emptyDisk.hardState, lastIndex: 0, isWhole: !this.#hasLived };
  }

  termAt(index: number): number | undefined {
    const head = this.#head();
    if (head === undefined || index === 0) return index === 0 ? 0 : undefined;
    const point = [head.last, head.base].find((end) => end.index === index);
    if (point !== undefined) return point.term;
    const record = this.#disk.get(entryKey(index), { isDurable: true });
    return record === undefined ? undefined : termOf(record);
  }

  open(timing: Timing, ready: (opened: OpenedDisk) => void, failed: (error: unknown) => void): void {
    const engine = new VirtualEngine(this.#disk, timing);
    this.#engine = engine;
    runRoutine(this.#open(engine), (outcome) => {
      if ('value' in outcome) ready(outcome.value);
      else failed(outcome.error);
    });
  }

  failNextWrite(error: Error): void {
    this.#engine?.failNextWrite(error);
  }

  crash(): void {
    this.#engine?.stop();
    this.#engine = undefined;
    this.#disk.crash(this.#random);
    this.#onStopped();
  }

  failReads(error: Error | undefined): void {
    this.#disk.readError = error;
    if (error === undefined) this.#disk.writeError = undefined;
  }

  breakAtNextWrite(error: Error): void {
    this.#disk.writeError = error;
  }

  kill(): void {
    this.#engine?.stop();
    this.#engine = undefined;
    this.#disk.kill(this.#random);
    this.#onStopped();
  }

  #onStopped(): void {
    const random = this.#rot;
    this.#rot = undefined;
    this.#disk.isRotten = false;
    this.#stopped = this.#disk.copy();
    if (random !== undefined) this.spoil(random);
  }

  /**
   * Every other time without a trace, as if only the node's key and settings had been put on a new disk. Half of these
   * keep the count of starts, which stands for a start in a later hour: the clock then gives a higher number.
   */
  lose(): void {
    this.#hasLived = true;
    this.#isUnused = false;
    const way = (this.#head()?.sequence ?? 0) % 4;
    const { texts } = this.files;
    if (way % 2 === 0) this.#mark();
    else {
      texts.delete(markerName);
      this.files.roster = undefined;
    }
    if (way === 3) texts.delete(startsName);
    this.#damage = undefined;
    this.#disk.erase();
  }

  /** Always without a trace, like the volume of a pod. */
  wipe(): void {
    this.lose();
    this.files.texts.delete(markerName);
    this.files.roster = undefined;
  }

  blank(): void {
    this.wipe();
    this.#isUnused = true;
  }

  revert(): void {
    if (this.#damage !== undefined || this.#older === undefined) return this.lose();
    this.#damage = { durable: { ...this.durable, isWhole: false }, sequence: this.#head()?.sequence ?? 0 };
    this.#disk = this.#older;
    this.#older = undefined;
  }

  copy(): () => void {
    const disk = this.#disk.copy();
    const putFilesBack = this.files.copy();
    return () => {
      this.#disk = disk;
      this.#older = undefined;
      this.#stopped = undefined;
      this.#damage = undefined;
      putFilesBack();
    };
  }

  /** Notes that there was a store. */
  #mark(): void {
    if (!this.files.texts.has(markerName)) this.files.texts.set(markerName, '');
  }

  /** A damaged disk isn't damaged further: the store makes no promise for two faults at once. */
  flip(random: SeededRandom): void {
    if (this.#damage !== undefined) return;
    const [slot] = decodeSlots(this.#disk.slots);
    const sequence = Math.min(slot?.sequence ?? 0, this.#head()?.sequence ?? 0);
    this.#damage = { durable: { ...this.durable, isWhole: false }, sequence };
    this.#disk.flip(random);
  }

  spoil(random: SeededRandom): void {
    if (this.#damage !== undefined) return;
    const damage = { durable: { ...this.durable, isWhole: false }, sequence: this.#head()?.sequence ?? 0 };
    const { base } = this.#head() ?? {};
    if (this.#disk.spoil((key) => key[0] === kinds.entry && (entryIndex(key) ?? 0) > (base?.index ?? 0), random)) this.#damage = damage;
  }

  /** The process has what it was in memory. So the entry changes when the process ends. */
  rot(random: SeededRandom): void {
    this.#rot = random;
    this.#disk.isRotten = true;
  }

  get isRotten(): boolean {
    return this.#disk.isRotten;
  }

  rewrite(random: SeededRandom): boolean {
    if (this.#damage !== undefined || this.#head()?.hardState.rejoining !== 0) return false;
    let isRewritten = false;
    runRoutine(this.#openStore(new VirtualEngine(this.#disk, atOnce)), (outcome) => {
      if (!('value' in outcome)) throw outcome.error;
      const { store, state } = outcome.value;
      const entries = rewriteOne(state, random);
      if (entries === undefined) return;
      store.save({ entries }, (error) => {
        isRewritten = error === undefined;
      });
    });
    return isRewritten;
  }

  *#open(engine: VirtualEngine): Routine<OpenedDisk> {
    const { store, state, votes, life, boot } = yield* this.#openOrBeginAnew(engine);
    this.#hasLived = true;
    this.#isUnused = false;
    this.#marker = openingText({ life, boot });
    this.files.texts.set(markerName, this.#marker);
    this.#older = this.#stopped;
    const chunks: Uint8Array[] = [];
    while (state.snapshot !== undefined && chunks.length < state.snapshot.chunks) {
      const { index } = state.snapshot.meta;
      const data = yield* call<Uint8Array | undefined>((done) => store.readChunk(index, chunks.length, done));
      hold(data !== undefined, 'snapshot-is-there', () => `${this.#node}: snapshot ${index} lacks chunk ${chunks.length}`);
      chunks.push(data);
    }
    this.#damage = undefined;
    engine.onChanged = (what) => {
      if (this.#copyRandom.below(what === 'file' ? 4 : 256) === 0) this.#checkPowerLossOnCopy();
    };
    return { store, state, chunks, votes };
  }

  /** A copy of the disk loses power, and its store must open. True crashes seldom meet a step of one millisecond. */
  #checkPowerLossOnCopy(): void {
    const copy = this.#disk.copy();
    copy.crash(this.#copyRandom);
    copy.mount();
    const options = { ...this.#names, last: openingIn(this.#marker) };
    runRoutine(openStore(new VirtualEngine(copy, atOnce), options), (outcome) =>
      hold('value' in outcome, 'power-may-fail', () => `after a power loss now, ${this.#node} would find: ${String(outcome.error)}`),
    );
  }

  get #names(): Pick<Parameters<typeof openStore>[1], 'directory' | 'identity'> {
    return { directory: `of ${this.#node}`, identity: { clusterId: 'simulated', nodeId: this.#node } };
  }

  /** Opens the store, or starts with an empty one, like `openNodeStore` with a directory. */
  *#openOrBeginAnew(engine: VirtualEngine): Routine<OpenedStore> {
    try {
      const opened = yield* this.#openStore(engine);
      const { sequence = 0 } = this.#damage ?? {};
      // Opening the store was one more write.
      const found = (this.#head()?.sequence ?? 0) - 1;
      hold(
        found >= sequence,
        'damage-is-noticed',
        () => `${this.#node} opened a damaged store at write ${found}, but write ${sequence} was durable`,
      );
      return opened;
    } catch (error) {
      const refusal = error instanceof Damage ? damaged(`of ${this.#node}`, error.message, error) : error;
      // A single node could not be repaired, but no plan damages one.
      if (!mayBeginAnew(refusal, false)) throw refusal;
      const isDiscarded = this.files.texts.get(markerName) !== this.#marker;
      hold(this.#damage !== undefined || isDiscarded, 'no-damage-by-itself', () => String(refusal));
      const durable = { ...this.durable, isWhole: false };
      this.#mark();
      this.#disk.erase();
      this.#damage = { durable, sequence: 0 };
      return yield* this.#openStore(engine, error instanceof Damage ? error.kept : undefined);
    }
  }

  *#openStore(engine: VirtualEngine, kept?: SalvagedState): Routine<OpenedStore> {
    this.#disk.mount();
    const nonce = (): number => 1 + this.#random.below(2 ** 31);
    return yield* openStore(engine, {
      ...this.#names,
      rejoining: lossOf(this.files.texts.has(markerName), false, nonce, !this.#isUnused),
      kept,
      last: openingIn(this.files.texts.get(markerName)),
    });
  }

  /** The durable head. Decoded only when it changes. */
  #head(): Head | undefined {
    const record = this.#disk.get(headKey, { isDurable: true });
    if (record === undefined) return undefined;
    if (this.#decoded?.record !== record) this.#decoded = { record, head: decodeHead(record) };
    return this.#decoded.head;
  }
}
