import { nodeId } from '../../../src/core/ids.ts';
import { type Random, SeededRandom } from '../../../src/core/random.ts';
import { type OpenedStore, openStore } from '../../../src/storage/opening.ts';
import { runRoutine } from '../../../src/storage/routine.ts';
import { Damage } from '../../../src/storage/storage-error.ts';
import type { VoteChange, VoteRecord } from '../../../src/storage/store.ts';
import { VirtualDisk } from '../../storage/virtual-disk.ts';
import { VirtualEngine } from '../../storage/virtual-engine.ts';
import { hold } from '../../violation.ts';

const maxOlder = 20;

/** The records that a member has made durable, and earlier states of them. */
export class VoteDisk {
  #records: ReadonlyMap<string, VoteRecord> = new Map();
  readonly #older: ReadonlyMap<string, VoteRecord>[] = [];

  get records(): readonly VoteRecord[] {
    return [...this.#records.values()];
  }

  write(changes: readonly VoteChange[]): void {
    this.#older.push(this.#records);
    if (this.#older.length > maxOlder) this.#older.shift();
    const records = new Map(this.#records);
    for (const { key, value } of changes) {
      if (value === undefined) records.delete(key.toHex());
      else records.set(key.toHex(), { key, value });
    }
    this.#records = records;
  }

  /** Replaces the newest state by an older one. */
  goBack(random: Random): void {
    this.#records = this.#older[random.below(this.#older.length)] ?? this.#records;
    this.#older.length = 0;
  }

  lose(): void {
    this.#records = new Map();
    this.#older.length = 0;
  }
}

const atOnce = (job: () => void): void => job();

/**
 * A member's votes in the production store on a virtual disk. After each crash the store must have all votes, or detect
 * that some are lost.
 */
export class StoredVoteDisk extends VoteDisk {
  readonly #random: SeededRandom;
  #disk = new VirtualDisk();
  #engine = new VirtualEngine(this.#disk, { later: atOnce, soon: atOnce });
  #store = this.#open()?.store;

  constructor(seed: number) {
    super();
    this.#random = new SeededRandom(seed);
  }

  override write(changes: readonly VoteChange[]): void {
    super.write(changes);
    this.#store?.saveVotes(changes, (error) => {
      if (error !== undefined) throw error;
    });
  }

  override lose(): void {
    super.lose();
    this.#begin([]);
  }

  override goBack(random: Random): void {
    super.goBack(random);
    this.#begin(this.records);
  }

  /**
   * Reopens the store after a crash; with `isDamaged`, flips a bit on its disk first. Returns false if the store has
   * detected lost votes.
   */
  survives(isDamaged: boolean): boolean {
    this.#engine.stop();
    this.#disk.crash(this.#random);
    if (isDamaged) this.#disk.flip(this.#random);
    const opened = this.#open();
    hold(opened !== undefined || isDamaged, 'no-damage-by-itself', () => 'a store of votes reports damage, but none was injected');
    if (opened === undefined) return false;
    this.#store = opened.store;
    hold(textOf(opened.votes) === textOf(this.records), 'durable-survives', () => 'a store has lost votes without detecting it');
    return true;
  }

  #begin(records: readonly VoteRecord[]): void {
    this.#disk = new VirtualDisk();
    this.#store = this.#open()?.store;
    if (records.length > 0) this.#store?.saveVotes(records, () => undefined);
  }

  /** Returns undefined if the store is damaged. */
  #open(): OpenedStore | undefined {
    this.#engine = new VirtualEngine(this.#disk, { later: atOnce, soon: atOnce });
    let opened: OpenedStore | undefined;
    try {
      this.#disk.mount();
    } catch (error) {
      if (error instanceof Damage) return undefined;
      throw error;
    }
    const options = { directory: 'of a member', identity: { clusterId: 'simulated', nodeId: nodeId('member') } };
    runRoutine(openStore(this.#engine, options), (outcome) => {
      if ('value' in outcome) opened = outcome.value;
      else if (!(outcome.error instanceof Damage)) throw outcome.error;
    });
    return opened;
  }
}

const textOf = (records: readonly VoteRecord[]): string =>
  records
    .map(({ key, value }) => `${key.toHex()} ${value.toHex()}`)
    .toSorted()
    .join('\n');
