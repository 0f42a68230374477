import { upgradeKeys } from './permit.ts';

/** One of several Raft groups that clients see as one cluster (docs/deploy.md, "Cells"). `0 <= number < of`. */
export interface Cell {
  readonly number: number;
  /** A power of two. */
  readonly of: number;
}

/** A node's cell, and the client URLs of the voters of each cell as the node knows them. */
export interface CellMap extends Cell {
  readonly endpoints: readonly (readonly string[])[];
}

/** Limit of the number of cells. A listing asks all of them, and a worker has a connection to each. */
export const maxCells = 64;

/** The numbers of all cells, in turn from `first` on. */
export const cellsFrom = (first: number, of: number): number[] => Array.from({ length: of }, (_, step) => (first + step) % of);

const withByte = (sum: number, byte: number): number => {
  let next = sum ^ byte;
  for (let bit = 0; bit < 8; bit++) next = (next >>> 1) ^ (0xedb88320 & -(next & 1));
  return next;
};

/** The CRC-32 of zlib, over the text's UTF-8. */
function crc32(text: string): number {
  let sum = -1;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0x7f) return ~new TextEncoder().encode(text).reduce(withByte, -1) >>> 0;
    sum = withByte(sum, code);
  }
  return ~sum >>> 0;
}

/** The text between the first `{` and the next `}`; the whole id if there is none, or it is empty. */
export function hashedPart(id: string): string {
  const open = id.indexOf('{');
  const close = open < 0 ? -1 : id.indexOf('}', open);
  return close > open + 1 ? id.slice(open + 1, close) : id;
}

/** The cell that holds a task, key, group or schedule. */
export const cellOf = (id: string, cells: number): number => crc32(hashedPart(id)) % cells;

/** The same for a key. Each cell upgrades by itself, and so has its own keys for that. */
export const cellOfKey = (key: string, own: Cell): number => (key.startsWith(upgradeKeys) ? own.number : cellOf(key, own.of));

/**
 * Turns a drawn text into the id of a new task of this cell, or into one that shares the part of its predecessors. The
 * same arguments give the same id. If the part leaves no room for the whole text, the id lacks it, and is refused: a
 * shortened one could be another task's.
 */
export function drawnId(text: string, { number, of }: Cell, after: readonly string[] = []): string {
  const [first] = after;
  const tied = first === undefined ? undefined : `{${hashedPart(first)}}${text}`;
  if (tied !== undefined && tied.length <= 128) return tied;
  let id = text;
  for (let tries = 1; cellOf(id, of) !== number; tries++) id = `${text}-${tries}`;
  return id;
}

/** The cell of a submission. Without an id, it is the same for every repeat that has an idempotency key. */
export function cellOfSubmission(
  { id, after }: { readonly id?: string | undefined; readonly after?: readonly string[] | undefined },
  idempotencyKey: string | undefined,
  own: Cell,
): number {
  const name = id ?? after?.[0] ?? idempotencyKey;
  return name === undefined ? own.number : cellOf(name, own.of);
}
