import type { Timers } from '../../core/time.ts';
import type { StreamConnection } from './stream-connection.ts';

/** The pause between two connections, as in Happy Eyeballs (RFC 8305, section 5). */
export const hedgeAfterMs = 250;
/** How long a node that is far away may take to accept a connection. */
export const farMs = 1000;

/**
 * Further connections, begun one after the other while the first one is still opening. Silent nodes are often
 * neighbours in the list, such as those of a region, and each would otherwise cost the whole time limit of a handshake.
 */
export class HedgedDials {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #open: (endpoint: string) => StreamConnection;
  readonly #begun: StreamConnection[] = [];
  #cancel = (): void => {};

  constructor(timers: Pick<Timers, 'after'>, open: (endpoint: string) => StreamConnection) {
    this.#timers = timers;
    this.#open = open;
  }

  /**
   * Connects to the first endpoint after `delayMs`, and to each other one `hedgeAfterMs` later. The `shunned` ones
   * follow after `farMs`: a near node that can't serve would otherwise overtake the far ones each time.
   */
  start([endpoint, ...others]: readonly string[], delayMs: number, shunned: readonly string[] = []): void {
    if (endpoint === undefined) {
      if (shunned.length > 0) this.start(shunned, farMs);
      return;
    }
    this.#cancel = this.#timers.after(delayMs, () => {
      this.#begun.push(this.#open(endpoint));
      this.start(others, hedgeAfterMs, shunned);
    });
  }

  /** The connections that were begun before this one; undefined if it is no hedged dial. */
  before(connection: StreamConnection): readonly StreamConnection[] | undefined {
    const at = this.#begun.indexOf(connection);
    return at < 0 ? undefined : this.#begun.slice(0, at);
  }

  /** Begins no more, and drops all except `kept`. */
  stop(kept?: StreamConnection): void {
    this.#cancel();
    for (const connection of this.#begun.splice(0)) if (connection !== kept) connection.drop();
  }
}
