import type { Roster } from '../../src/node/members/genesis.ts';
import type { SmallFiles } from '../../src/storage/start-files.ts';

/**
 * The files beside the store of a simulated node: the marker of the store, the count of starts and the roster. Each is
 * replaced at once, as by `writeDurably`. A write that a crash interrupts is lost.
 */
export class SideFiles {
  readonly texts = new Map<string, string>();
  roster: Roster | undefined;

  /** The files for one process. `later` runs a job when a write is done, unless the process has ended. */
  openedBy(later: (job: () => void) => void): SmallFiles {
    return {
      read: (name, done) => done(undefined, this.texts.get(name)),
      write: (name, text, done) =>
        later(() => {
          this.texts.set(name, text);
          done(undefined);
        }),
      pathOf: (name) => name,
    };
  }

  /** Returns a function that puts the files back as they are now. */
  copy(): () => void {
    const texts = [...this.texts];
    const roster = this.roster;
    return () => {
      this.texts.clear();
      for (const [name, text] of texts) this.texts.set(name, text);
      this.roster = roster;
    };
  }
}
