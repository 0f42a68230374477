import type { NodeId } from '../../core/ids.ts';
import { isObject } from '../../core/object-of.ts';
import { type Budgets, prices } from '../../intake/budgets.ts';
import type { SessionCommand } from '../../state/commands.ts';
import { Flaw } from '../../state/field.ts';
import { decodeSessionCommand } from '../../wire/commands.ts';

/** The numbers and lengths of a usual command. */
const freeBytes = 64;

/**
 * Decodes a forwarded command, unless its sender has nothing left. Texts are free. Each other byte may be a value of
 * msgpack or JSON, and a frame of those takes seconds.
 */
export function decodePaid(budgets: Budgets<NodeId>, from: NodeId, bytes: Uint8Array): SessionCommand | Flaw | undefined {
  if (!budgets.admits(from)) return undefined;
  const command = decodeSessionCommand(bytes, 0, bytes.length, true);
  const values = bytes.length - freeBytes - (command instanceof Flaw ? 0 : textBytesOf(command));
  if (values > 0) budgets.serve(from, prices.value * values, () => {});
  return command;
}

function textBytesOf(value: unknown): number {
  // A byte that isn't UTF-8 would count as three.
  if (typeof value === 'string') return value.includes('\uFFFD') ? value.length : Buffer.byteLength(value);
  const parts: readonly unknown[] = Array.isArray(value) ? value : isObject(value) ? Object.values(value) : [];
  return parts.reduce<number>((sum, part) => sum + textBytesOf(part), 0);
}
