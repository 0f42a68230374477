import { defined } from '../core/assert.ts';
import { versionWith } from '../core/state-rules.ts';
import { batchBounds, maxIdempotencyKeyLength } from './bounds.ts';
import { textLengthOf } from './columns.ts';
import type { CommandCodec, CommandType } from './command.ts';
import { Flaw, group, optional, plain, text, whole } from './field.ts';
import { arrayOf } from './json-field.ts';

/**
 * Commands of one kind that take effect one after the other at one index, each with its own result. No two of them
 * concern the same key or task, so a key never has two values under one version.
 */
export interface BatchOf<Item> {
  readonly op: 'Batch';
  readonly commands: readonly Item[];
  /** One for each command. The batch itself has none. */
  readonly idempotencyKeys?: readonly string[] | undefined;
  /** Set by decoding: the text of all its commands. That may exceed its bytes, which have equal texts once. */
  readonly textLength?: number;
}

const number = 78;
const layout = group({
  /** The number of the commands' kind. */
  kind: whole(0),
  count: whole(1, batchBounds.commands),
  idempotencyKeys: optional(arrayOf(1, batchBounds.commands, text(1, maxIdempotencyKeyLength))),
  columns: plain((value): value is readonly unknown[] => Array.isArray(value), 'a list'),
});

/** The codec of batches, for those of these kinds whose description has `batch`. */
export function batchCodec<Item extends { readonly op: string }>(
  types: readonly CommandType<string, Item>[],
): CommandCodec<'Batch', BatchOf<Item>> {
  const kinds = types.filter(({ batch }) => batch !== undefined);
  const kindOf = ({ commands: [first] }: BatchOf<Item>) =>
    defined(
      kinds.find(({ op }) => op === first?.op),
      'a batch has commands of a kind that allows it',
    );
  return {
    op: 'Batch',
    number,
    size: layout.size,
    versionOf: (batch) => Math.max(versionWith.batches, ...batch.commands.map((item) => kindOf(batch).versionOf(item))),
    versionOfSize: () => versionWith.batches,
    read(values, at) {
      const batch = readBatch(kinds, values, at);
      return batch instanceof Flaw ? batch.in('Batch') : batch;
    },
    write(batch, to) {
      const kind = kindOf(batch);
      const { commands, idempotencyKeys } = batch;
      to.push(number);
      layout.write({ kind: kind.number, count: commands.length, idempotencyKeys, columns: kind.columns.write(commands) }, to);
    },
  };
}

function readBatch<Item extends object>(
  kinds: readonly CommandType<string, Item>[],
  values: readonly unknown[],
  at: number,
): BatchOf<Item> | Flaw {
  const size = values.length - at;
  const fields = size === layout.size ? layout.read(values, at) : new Flaw(`${size} fields; expected ${layout.size}`, size > layout.size);
  if (fields instanceof Flaw) return fields;
  const { count, idempotencyKeys, columns } = fields;
  const kind = kinds.find((each) => each.number === fields.kind);
  if (kind?.batch === undefined) return new Flaw(`command ${fields.kind} must be sent singly`);
  if (idempotencyKeys !== undefined && (idempotencyKeys.length !== count || new Set(idempotencyKeys).size !== count))
    return new Flaw(`expected ${count} different idempotency keys`);
  const commands = kind.columns.read(columns, count);
  if (commands instanceof Flaw) return commands.in(kind.op);
  const textLength = textLengthOf(columns, count);
  if (textLength > batchBounds.textLength)
    return new Flaw(`its commands have ${textLength} characters of text; the limit is ${batchBounds.textLength}`);
  const targets = new Set<string>();
  for (const command of commands) {
    const target = kind.batch.target(command);
    if (target === undefined) return new Flaw(`the command at position ${targets.size} must be sent singly`);
    targets.add(target);
  }
  return targets.size < count
    ? new Flaw('two commands concern the same key or task')
    : { op: 'Batch', commands, idempotencyKeys, textLength };
}
