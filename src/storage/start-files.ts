import type { Opening } from './opening.ts';
import { call, type Routine } from './routine.ts';

/** The small files beside a node's store. A write replaces a file at once, and is durable when it is done. */
export interface SmallFiles {
  /** The text is undefined if there is no such file. */
  read(name: string, done: (error: Error | undefined, text: string | undefined) => void): void;
  write(name: string, text: string, done: (error: Error | undefined) => void): void;
  /** The file's name for people. */
  pathOf(name: string): string;
}

/** Names the last opening of the store. */
export const markerName = 'started';
/** The file is named after gossip, which needed it first. */
export const startsName = 'gossip-boot';
/** Reached in the year 2084. Gossip has numbers up to 2^21, so a clock in the far future leaves half of them. */
const maxClockBoot = 1_000_000;

/** If the clock is behind the lost count, the node can't be told from an older copy of itself. */
const withoutCount = 'delete it, but only while the other voters are healthy: this node may then have to get its store from them';

/** The line is written twice. Otherwise a changed digit would make an intact store look like an older copy. */
export const openingText = ({ life, boot }: Opening): string => `${life} ${boot}\n`.repeat(2);

/** Reads the marker's text. A damaged one names no opening, like the empty file that release 0.1.0 left. */
export function openingIn(text: string | undefined): Opening | undefined {
  const [, life, boot] = /^(\d{1,15}) (\d{1,10})\n(?:\1 \2\n)?$/.exec(text ?? '') ?? [];
  return life === undefined ? undefined : { life: Number(life), boot: Number(boot) };
}

const read = (files: SmallFiles, name: string): Routine<string | undefined> => call((done) => files.read(name, done));

const write = (files: SmallFiles, name: string, text: string): Routine<undefined> =>
  call((done) => files.write(name, text, (error) => done(error, undefined)));

/** The number of this start, and of the last one that linked, as far as the node remembers. */
export interface Start {
  readonly boot: number;
  readonly lastBoot: number;
}

/**
 * Returns the number of this start, higher than those of all earlier ones that have linked. It lies outside the store,
 * so that it survives the loss of the store.
 *
 * An old copy of the file would repeat numbers. So the number is never less than the hours since 1970. If that isn't
 * enough, the other nodes notice (`markAsOlderCopy`).
 *
 * @returns Also the number of the last start that linked. Another one above it was made by a node with later files.
 * @throws Error if the file has no valid number.
 */
export function* nextBoot(files: SmallFiles, unixMs: number): Routine<Start> {
  const text = yield* read(files, startsName);
  if (text !== undefined && !/^\d{1,7}\n$/.test(text))
    throw new Error(`${files.pathOf(startsName)} doesn't contain the number of starts; ${withoutCount}`);
  const last = Number(text ?? 0);
  const boot = Math.max(last + 1, Math.min(Math.floor(unixMs / 3_600_000), maxClockBoot));
  return { boot, lastBoot: text === undefined ? boot - 1 : last };
}

/**
 * Notes the number of this start, before another node can see it. Otherwise gossip would give two writes the same name,
 * and the next start's rows would look older than this one's. A start that reaches no other node isn't counted: it
 * can't learn that its files are an older copy, and would hide that from the next one.
 */
export const countBoot = (files: SmallFiles, boot: number): Routine<undefined> => write(files, startsName, `${boot}\n`);

/**
 * Prepares the next start of a node whose files were put back from a copy. It gets a number higher than `last`. It
 * treats the store as lost if other nodes can repair it: the node has forgotten votes and acknowledgements.
 */
export function* markAsOlderCopy(files: SmallFiles, last: number, canBeRepaired: boolean): Routine<void> {
  const opening = openingIn(yield* read(files, markerName));
  // First: with the new number alone, a crash here would hide from the next start that the store is old.
  if (canBeRepaired && opening !== undefined) yield* write(files, markerName, openingText({ ...opening, boot: opening.boot + 1 }));
  yield* countBoot(files, last);
}
