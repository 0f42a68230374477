import type { StorageEngine, Operation, SlotNumber } from '../../src/storage/engine.ts';
import { Damage } from '../../src/storage/storage-error.ts';
import type { Done, CheckPace } from '../../src/storage/store.ts';
import type { VirtualDisk } from './virtual-disk.ts';

/** Runs a job later, never synchronously. */
export interface Timing {
  /** Runs the job after the duration of a synced write of so many bytes. */
  readonly later: (job: () => void, bytes?: number) => void;
  /** Runs the job after the duration of a read from memory. */
  readonly soon: (job: () => void) => void;
}

/**
 * The storage engine of a process on a virtual disk. Writes take virtual time and may fail. After a crash no callback
 * runs.
 */
export class VirtualEngine implements StorageEngine {
  /** Called when the disk has changed. Files change far less often than records. */
  onChanged: (what: 'record' | 'file') => void = () => {};
  readonly #disk: VirtualDisk;
  readonly #timing: Timing;
  #nextError: Error | undefined;
  #isGone = false;
  /** The next sync takes the time for them. */
  #unsyncedBytes = 0;

  constructor(disk: VirtualDisk, timing: Timing) {
    this.#disk = disk;
    this.#timing = timing;
  }

  /** Makes the next synced write fail with `error`. Part of it may have reached the disk. */
  failNextWrite(error: Error): void {
    this.#nextError = error;
  }

  /** Ends the process. */
  stop(): void {
    this.#isGone = true;
  }

  write(operations: readonly Operation[], { sync }: { readonly sync: boolean }, done: Done): void {
    const end = this.#disk.append(operations);
    for (const operation of operations) if (operation.type === 'put') this.#unsyncedBytes += operation.value.length;
    this.onChanged('record');
    if (sync) this.#sync(() => this.#disk.sync(end), done);
    else this.defer(() => done(undefined));
  }

  writeSlot(slot: SlotNumber, parts: readonly Uint8Array[], done: Done): void {
    this.#disk.beginSlot(slot, parts);
    for (const { length } of parts) this.#unsyncedBytes += length;
    this.onChanged('record');
    this.#sync(() => this.#disk.syncSlot(slot), done);
  }

  get(key: Uint8Array, done: (error: Error | undefined, value: Uint8Array | undefined) => void): void {
    this.defer(() => done(this.#disk.readError, this.#disk.get(key)));
  }

  scan(take: (key: Uint8Array, value: Uint8Array) => void, done: Done): void {
    this.defer(() => {
      try {
        for (const [key, value] of this.#disk.records()) take(key, value);
      } catch (error) {
        if (!(error instanceof Error)) throw error;
        return done(error);
      }
      done(this.#disk.readError);
    });
  }

  readSlots(done: Parameters<StorageEngine['readSlots']>[0]): void {
    this.#disk.syncSlots();
    this.defer(() => done(this.#disk.readError, this.#disk.slots));
  }

  appendFile(name: string, parts: readonly Uint8Array[], { sync }: { readonly sync: boolean }, done: Done): void {
    const { files } = this.#disk;
    files.append(name, parts);
    for (const { length } of parts) this.#unsyncedBytes += length;
    const length = files.lengthOf(name);
    if (sync) this.#sync(() => files.sync(name, length), done);
    else this.defer(() => done(undefined));
  }

  readFile(name: string, offset: number, length: number, done: (error: Error | undefined, bytes: Uint8Array) => void): void {
    this.defer(() => done(this.#disk.readError, this.#disk.files.read(name, offset, length)));
  }

  readAtRest(...read: Parameters<StorageEngine['readFile']>): void {
    this.readFile(...read);
  }

  checkDatabase(pace: CheckPace, done: Done): void {
    this.defer(() => pace(1, () => done(this.#disk.isRotten ? new Damage('the file db/000005.ldb has a damaged block') : undefined)));
  }

  listFiles(done: (error: Error | undefined, names: readonly string[]) => void): void {
    this.defer(() => done(undefined, this.#disk.files.names));
  }

  removeFile(name: string, done: Done): void {
    this.#disk.files.remove(name);
    this.onChanged('file');
    this.defer(() => done(undefined));
  }

  /** Nothing to do: a virtual disk is never full. */
  reclaim(_first: Uint8Array, _last: Uint8Array): void {}

  defer(job: () => void): void {
    this.#timing.soon(() => {
      if (!this.#isGone) job();
    });
  }

  close(): Promise<void> {
    this.stop();
    return Promise.resolve();
  }

  #sync(reach: () => void, done: Done): void {
    const bytes = this.#unsyncedBytes;
    this.#unsyncedBytes = 0;
    this.#timing.later(() => {
      if (this.#isGone) return;
      const { writeError } = this.#disk;
      const error = writeError ?? this.#nextError;
      this.#disk.readError ??= writeError;
      this.#nextError = undefined;
      if (error === undefined) reach();
      done(error);
    }, bytes);
  }
}
