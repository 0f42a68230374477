import { interleaved } from '../link/merge.ts';
import type { KeyRecord } from '../types.ts';
import { answerOf, type CellReader, type WatchAnswer } from './cell-reader.ts';
import { LongPolls } from './polls.ts';
import { type KeyUpdate, type PrefixPage, PrefixView } from './prefix-view.ts';
import { type Feed, Proof } from './staleness.ts';

export interface WatchedPrefix {
  readonly prefix: string;
  readonly readers: readonly CellReader[];
  /** The first answers of the readers, if the caller has asked for those. */
  readonly first?: readonly WatchAnswer[];
  /** Must make all requests of the readers end. */
  readonly end: () => void;
}

/** The changes in one cell since its last mark. */
export interface Mark {
  readonly cell: number;
  readonly index: number;
  readonly updates: readonly KeyUpdate[];
}

/** All keys of a prefix, by name and in order. */
export type WholePrefix = ReadonlyMap<string, KeyRecord>;

/** The marks of a prefix: the first of each cell, and then those with changes. */
export const markFeed = (watched: WatchedPrefix): Feed<Mark> => ({
  cells: watched.readers.map(({ cell }) => cell),
  items: interleaved(
    watched.readers.map((reader, at) => marksOf(reader, watched.prefix, watched.first?.[at])),
    watched.end,
  ),
});

/** The entire prefix once each cell has had a mark, and again after each change. */
export function wholeFeed(watched: WatchedPrefix): Feed<WholePrefix> {
  const { cells, items } = markFeed(watched);
  return { cells, items: wholes(items, cells.length) };
}

async function* wholes(marks: Feed<Mark>['items'], cells: number): AsyncGenerator<WholePrefix | Proof> {
  const byCell = new Map<number, Map<string, KeyRecord>>();
  for await (const mark of marks) {
    if (mark instanceof Proof) {
      yield mark;
      continue;
    }
    const keys = byCell.getOrInsertComputed(mark.cell, () => new Map<string, KeyRecord>());
    for (const update of mark.updates) {
      if (update.deleted) keys.delete(update.key);
      else keys.set(update.key, update);
    }
    if (byCell.size === cells) yield new Map([...byCell.values()].flatMap((each) => [...each]).toSorted(([a], [b]) => (a < b ? -1 : 1)));
  }
}

async function* marksOf(reader: CellReader, prefix: string, first: WatchAnswer | undefined): AsyncGenerator<Mark | Proof> {
  const view = new PrefixView();
  let marks = 0;
  for await (const page of pagesOf(reader, prefix, first)) {
    if (page instanceof Proof) {
      yield page;
      continue;
    }
    const updates = view.take(page);
    if (updates !== undefined && (marks++ === 0 || updates.length > 0)) yield { cell: reader.cell, index: page.mark ?? 0, updates };
  }
}

/** Only a mark is a proof: before it, the watcher lacks changes. */
async function* pagesOf(reader: CellReader, prefix: string, first: WatchAnswer | undefined): AsyncGenerator<PrefixPage | Proof> {
  const polls = new LongPolls(reader, reader.cell);
  if (first !== undefined) yield first;
  for (let cursor = first?.cursor; ;) {
    const query = { prefix, cursor };
    const { answer, proof } = await polls.next((waitMs) => answerOf(reader, query, waitMs));
    cursor = answer.cursor;
    yield answer;
    if (answer.mark !== undefined) yield proof;
  }
}
