import type { SingleCommand } from '../../state/commands.ts';
import type { ClientCells } from './cells.ts';

/** How long a closed client tries to send one command. After that, the cluster's timers do the same. */
const farewellMs = 2000;

/**
 * The last commands of a closed client, which return what others wait for: its tickets and its workers' tasks. They
 * have connections of their own, which stay open only while one is under way. Best effort.
 */
export class ClosingCommands {
  readonly #connect: () => ClientCells;
  readonly #open = new Set<Promise<unknown>>();
  #cells: ClientCells | undefined;

  constructor(connect: () => ClientCells) {
    this.#connect = connect;
  }

  /** Sends the command once `isDue` has resolved. `cell` is for a command that has none by its id. */
  async send(command: SingleCommand, cell?: number, isDue?: Promise<void>): Promise<void> {
    const sending = this.#write(command, cell, isDue);
    this.#open.add(sending);
    await sending;
    this.#open.delete(sending);
    if (this.#open.size === 0) {
      this.#cells?.close();
      this.#cells = undefined;
    }
  }

  /** Resolves when no command is under way. */
  async untilSent(): Promise<void> {
    while (this.#open.size > 0) await Promise.all(this.#open);
  }

  async #write(command: SingleCommand, cell: number | undefined, isDue: Promise<void> | undefined): Promise<void> {
    await isDue;
    const cells = (this.#cells ??= this.#connect());
    await new Promise((resolve) => cells.write(command, undefined, { timeoutMs: farewellMs, cell }, resolve));
  }
}
