import type { Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/ids.ts';
import { isObject } from '../../core/object-of.ts';
import { Budgets, prices } from '../../intake/budgets.ts';
import type { SessionCommand } from '../../state/commands.ts';
import { Flaw } from '../../state/field.ts';
import { decodeSessionCommand } from '../../wire/commands.ts';
import type { Queued } from './waiting-commands.ts';

/** The numbers and lengths of a usual command. */
const freeBytes = 64;

/** Small commands have a purse of their own, because a single large one may leave a debt of a second. */
const purseOf = (node: NodeId, { length }: Uint8Array): string => (length <= 16 * 1024 ? node : `${node} large`);

/**
 * The time that a leader has to decode each node's forwarded commands. Texts are free. Each other byte may be a value
 * of msgpack or JSON, and a frame of those takes seconds. It is apart from the budgets for frames: the clients of an
 * honest node must not cost it its acknowledgements.
 */
export class Decoding {
  readonly #taken: Budgets<string>;
  readonly #sent: Budgets<string>;

  constructor(clock: Clock) {
    this.#taken = new Budgets(clock);
    this.#sent = new Budgets(clock);
  }

  /** Undefined if the sender has nothing left. */
  decode(from: NodeId, bytes: Uint8Array): SessionCommand | Flaw | undefined {
    const purse = purseOf(from, bytes);
    if (!this.#taken.admits(purse)) return undefined;
    const command = decodeSessionCommand(bytes, 0, bytes.length, true);
    this.#taken.serve(purse, priceOfValues(bytes, command instanceof Flaw ? undefined : command), () => {});
    return command;
  }

  /**
   * Pays for a command to the leader; false if it has to wait. A follower stays below its budget. Otherwise one client
   * could make the leader drop the commands of all others.
   */
  pay(leader: NodeId, { bytes, sent }: Pick<Queued, 'bytes' | 'sent'>): boolean {
    const purse = purseOf(leader, bytes);
    return this.#sent.admits(purse) && this.#sent.serve(purse, 1.25 * priceOfValues(bytes, sent), () => {});
  }
}

const priceOfValues = ({ length }: Uint8Array, command: SessionCommand | undefined): number =>
  prices.value * Math.max(0, length - freeBytes - textBytesOf(command));

function textBytesOf(value: unknown): number {
  // A byte that isn't UTF-8 would count as three.
  if (typeof value === 'string') return Buffer.byteLength(value.replaceAll('\uFFFD', ''));
  const parts: readonly unknown[] = Array.isArray(value) ? value : isObject(value) ? Object.values(value) : [];
  return parts.reduce<number>((sum, part) => sum + textBytesOf(part), 0);
}
