import type { NodeId } from '../../core/ids.ts';
import { isObject } from '../../core/object-of.ts';
import type { Clock } from '../../core/time.ts';
import { Budgets, prices } from '../../intake/budgets.ts';
import type { Batch, SessionCommand } from '../../state/commands.ts';
import { Flaw } from '../../state/field.ts';
import { decodeSessionCommand } from '../../wire/commands.ts';
import type { Queued } from './waiting-commands.ts';

/** The numbers and lengths of a usual command. */
const freeBytes = 64;
/** To make one command of a batch takes as long as to decode so many values. */
const batchedValues = 2;

/** Small commands have a purse of their own, because a single large one may leave a debt of a second. */
const purseOf = (node: NodeId, { length }: Uint8Array): string => (length <= 16 * 1024 ? node : `${node} large`);

/**
 * Limits the time that a leader spends on decoding each node's forwarded commands. Texts are free. Every other byte may
 * be a value of msgpack or JSON, and a frame of such values takes seconds. This budget is separate from the budgets for
 * frames, so that a node's clients can't crowd out the node's acknowledgements.
 */
export class DecodeBudget {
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

function priceOfValues({ length }: Uint8Array, sent: SessionCommand | undefined): number {
  if (sent?.command.op !== 'Batch') return prices.value * Math.max(0, length - freeBytes - textBytesOf(sent));
  return prices.value * (batchedValues * sent.command.commands.length + Math.max(0, length - textOfBatch(sent.command)));
}

/** The length of the texts of a batch. A text that all commands share is written once. */
function textOfBatch({ commands, idempotencyKeys }: Batch): number {
  let length = textBytesOf(idempotencyKeys);
  for (const [name, first] of Object.entries(commands[0] ?? {})) {
    if (typeof first !== 'string') continue;
    if (commands.every((command) => Reflect.get(command, name) === first)) length += first.length;
    else for (const command of commands) length += String(Reflect.get(command, name) ?? '').length;
  }
  return length;
}

function textBytesOf(value: unknown): number {
  // A byte that isn't UTF-8 would count as three.
  if (typeof value === 'string') return Buffer.byteLength(value.replaceAll('\uFFFD', ''));
  const parts: readonly unknown[] = Array.isArray(value) ? value : isObject(value) ? Object.values(value) : [];
  return parts.reduce<number>((sum, part) => sum + textBytesOf(part), 0);
}
