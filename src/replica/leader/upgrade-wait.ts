import type { Term } from '../../core/ids.ts';
import type { SmallFiles } from '../../storage/start-files.ts';

const fileName = 'upgrade-wait';

/** The log's time since which all members have known a newer state version, as the leader of a term saw it. */
interface Wait {
  readonly version: number;
  readonly term: number;
  readonly sinceTs: number;
}

const textOf = (wait: Wait | undefined): string => (wait === undefined ? '' : `${wait.version} ${wait.term} ${wait.sinceTs}\n`);

function waitIn(text: string | undefined): Wait | undefined {
  const [, version, term, sinceTs] = /^(\d{1,6}) (\d{1,15}) (\d{1,15})\n$/.exec(text ?? '') ?? [];
  return version === undefined ? undefined : { version: Number(version), term: Number(term), sinceTs: Number(sinceTs) };
}

/**
 * How long all members have known a newer state version. A small file lets the count outlast a restart, so that a
 * machine that is off each night finishes its upgrade too. The count goes on only in the very next term: the leader of
 * a term between may have seen a member go back to the previous release.
 */
export class UpgradeWait {
  readonly #files: Pick<SmallFiles, 'read' | 'write'> | undefined;
  #file: 'unread' | 'reading' | 'idle' | 'writing';
  #wait: Wait | undefined;
  /** The text that this process has last written. */
  #written = '';

  constructor(files: Pick<SmallFiles, 'read' | 'write'> | undefined) {
    this.#files = files;
    this.#file = files === undefined ? 'idle' : 'unread';
  }

  /** Called by a leader while all members know `version`. */
  elapsedMs(version: number, term: Term, nowTs: number): number {
    if (this.#file === 'unread') this.#read();
    if (this.#file === 'reading') return 0;
    const last = this.#wait;
    const sinceTs = last?.version === version && term - last.term <= 1 && term >= last.term ? last.sinceTs : nowTs;
    this.#wait = { version, term, sinceTs };
    this.#save();
    return nowTs - sinceTs;
  }

  /** Begins the count again. A file that is unread needs no change, because it is of an earlier term. */
  restart(): void {
    if (this.#file !== 'writing') this.#file = 'idle';
    this.#wait = undefined;
    this.#save();
  }

  #read(): void {
    this.#file = 'reading';
    this.#files?.read(fileName, (_error, text) => {
      if (this.#file !== 'reading') return;
      this.#file = 'idle';
      this.#wait = waitIn(text);
    });
  }

  /** A write that fails is not repeated, since a full disk must not get one with each heartbeat. */
  #save(): void {
    const text = textOf(this.#wait);
    if (this.#files === undefined || this.#file === 'writing' || text === this.#written) return;
    this.#file = 'writing';
    this.#written = text;
    this.#files.write(fileName, text, () => {
      this.#file = 'idle';
      this.#save();
    });
  }
}
