import type { ExactCells } from '../../contract/exact-cells.ts';
import { isObject } from '../../core/object-of.ts';
import { inputBounds } from '../../state/bounds.ts';
import { maxTasksPerCommand } from '../../tasks/task.ts';

/** Bytes of the payloads in one request, unless it has only one. This leaves room for the columns and the prompt. */
const fullBytes = 400_000;

/** How long one request waits for room in the queue. */
export const roomWaitMs = 1000;

export interface PayloadList {
  readonly columns: readonly string[];
  /** The number format of each column in its workbook; empty for a column of text. */
  readonly formats?: readonly string[] | undefined;
  readonly total: number;
  /** The rows of the whole list, if these are only its first. */
  readonly trialOf?: number | undefined;
  readonly payloads: Iterable<unknown> | AsyncIterable<unknown>;
  /** The exact cells of one of the payloads, if it is from a workbook. */
  readonly cellsOf?: (payload: unknown) => ExactCells | undefined;
}

export interface ListPart extends Omit<PayloadList, 'payloads' | 'cellsOf'> {
  readonly payloads: readonly unknown[];
  readonly cells: readonly (ExactCells | null)[] | undefined;
  readonly cursor: string | undefined;
}

export interface TakenRows {
  readonly created: number;
  readonly existed: number;
  readonly cursor: string;
}

/** Sends a list to `POST /v1/batches/ID/rows` part by part, and yields each answer. A node may take less. */
export async function* feedRows<Answer extends TakenRows>(
  { columns, formats, total, trialOf, payloads, cellsOf }: PayloadList,
  send: (part: ListPart) => Promise<Answer>,
): AsyncGenerator<Answer> {
  let cursor: string | undefined;
  for await (const part of partsOf(payloads, cellsOf))
    while (part.length > 0) {
      const exact = part.map((payload) => cellsOf?.(payload) ?? null);
      const cells = exact.some(Boolean) ? exact : undefined;
      const answer = await send({ columns, formats, total, trialOf, payloads: part, cells, cursor });
      part.splice(0, answer.existed + answer.created);
      cursor = answer.cursor;
      yield answer;
    }
}

async function* partsOf(payloads: PayloadList['payloads'], cellsOf: PayloadList['cellsOf']): AsyncGenerator<unknown[]> {
  const encoder = new TextEncoder();
  let part: unknown[] = [];
  let bytes = 0;
  for await (const payload of payloads) {
    const size = encoder.encode(JSON.stringify(payload ?? null) + (JSON.stringify(cellsOf?.(payload)) ?? '')).length;
    if (part.length === maxTasksPerCommand || bytes + size > fullBytes) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(payload);
    bytes += size;
  }
  yield part;
}

export const fitAsColumns = (names: readonly string[]): boolean =>
  names.length <= inputBounds.columns && names.join('').length <= inputBounds.columnText;

/** Collects the fields of payloads in the order in which they appear. */
export class ColumnFinder {
  /** Undefined once the payloads make no table: one is no object, or they have too many fields. */
  #names: Set<string> | undefined = new Set();

  get columns(): readonly string[] {
    return [...(this.#names ?? [])];
  }

  add(payload: unknown): void {
    const known = this.#names?.size;
    if (isObject(payload)) for (const name of Object.keys(payload)) this.#names?.add(name);
    if (!isObject(payload) || (this.#names?.size !== known && !fitAsColumns(this.columns))) this.#names = undefined;
  }
}
