import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { httpUrl } from '../../src/api/url-schema.ts';
import { maxCells } from '../../src/core/cell.ts';
import { type CellBook, type CellRecord, type Genesis, type Logger, type SignedRoster, writeDurably } from '../../src/index.ts';
import { messageOf } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';

/** File in the data directory with the last known voters of all cells. */
export const cellsFile = 'cells.json';

const voter = z.strictObject({ nodeId: z.string().max(128), http: httpUrl });
export const cellRecords = z.array(z.strictObject({ clusterId: z.string().max(128), voters: z.array(voter).max(128) })).max(maxCells);
const fileSchema = z.strictObject({ cells: cellRecords, first: z.record(z.string(), httpUrl).default({}) });

/** The address at which this node first knew each voter that has moved. A liar may have written the present one. */
type FirstAddresses = Readonly<Record<string, string>>;

/** A liar can give any text as an address. Such a voter still counts, or the liar would be the only one left. */
const votersIn = (members: readonly { readonly nodeId: string; readonly http: string; readonly voter?: boolean | undefined }[]) =>
  members
    .flatMap(({ nodeId, http, voter: votes = true }) =>
      votes ? { nodeId, http: httpUrl.safeParse(http).data ?? 'http://unknown.invalid' } : [],
    )
    .slice(0, 128);

export const recordOf = ({ clusterId, members }: Genesis): CellRecord => ({ clusterId, voters: votersIn(members) });

export const writeCells = (dataDir: string, cells: readonly CellRecord[], first?: FirstAddresses): Promise<void> =>
  writeDurably(join(dataDir, cellsFile), `${JSON.stringify({ cells, first }, undefined, 2)}\n`, 0o644);

/** Asks the node at a URL for the members of the cluster with this id. */
type AskCell = (url: string, clusterId: string, signal: AbortSignal) => Promise<SignedRoster | undefined>;

/**
 * The voters of a cell, as most of its known voters say. They get the tokens of clients, so the word of as many as may
 * lie changes nothing.
 */
export async function refreshed(known: CellRecord, ask: AskCell, signal: AbortSignal, first: FirstAddresses = {}): Promise<CellRecord> {
  const { clusterId, voters } = known;
  const answers = voters.map(async ({ nodeId, http }) => {
    const both = await Promise.all([...new Set([http, first[nodeId] ?? http])].map((url) => ask(url, clusterId, signal)));
    return both.find((answer) => answer?.by === nodeId);
  });
  const told = (await Promise.all(answers)).flatMap((answer) => {
    if (answer === undefined) return [];
    const named = votersIn(answer.roster.members);
    return { named, index: answer.roster.index, text: JSON.stringify(named.map((one) => `${one.nodeId} ${one.http}`).toSorted()) };
  });
  const [best] = told
    .map((one) => ({ ...one, count: told.filter(({ text }) => text === one.text).length }))
    .toSorted((a, b) => b.count - a.count || b.index - a.index);
  return best !== undefined && best.named.length > 0 && best.count > (voters.length - 1) / 3 ? { clusterId, voters: best.named } : known;
}

export function firstOfMoved(before: readonly CellRecord[], now: readonly CellRecord[], first: FirstAddresses): FirstAddresses {
  const present = new Map(now.flatMap(({ voters }) => voters.map(({ nodeId, http }) => [nodeId, http])));
  const known = before.flatMap(({ voters }) => voters.map(({ nodeId, http }) => [nodeId, first[nodeId] ?? http] as const));
  return Object.fromEntries(known.filter(([nodeId, http]) => (present.get(nodeId) ?? http) !== http));
}

const refreshMs = 10_000;

/** Keeps a node's book of cells and its `cells.json` up to date. Each cell says itself who its voters are. */
export class CellKeeper {
  readonly #book: CellBook;
  readonly #dataDir: string;
  readonly #logger: Logger;
  #first: FirstAddresses = {};
  #trouble = '';

  constructor(book: CellBook, dataDir: string, logger: Logger) {
    this.#book = book;
    this.#dataDir = dataDir;
    this.#logger = logger;
  }

  /** Without the file, the node still serves its own cell. It is read before each refresh, so it may be edited. */
  async read(): Promise<void> {
    try {
      const { cells, first } = fileSchema.parse(JSON.parse(await readFile(join(this.#dataDir, cellsFile), 'utf8')));
      if (cells.length !== this.#book.of) throw new Error(`it has ${cells.length} cells, and the genesis ${this.#book.of}`);
      this.#book.know(cells);
      this.#first = first;
    } catch (error) {
      this.#warn(error, `cannot read ${cellsFile}; copy it from another node, or this one may not find the other cells`);
    }
  }

  /** Ends with the signal. `own` returns the record of the node's own cell. */
  async follow(own: () => CellRecord, ask: AskCell, signal: AbortSignal): Promise<void> {
    const book = this.#book;
    for (await pause(refreshMs, signal); !signal.aborted; await pause(refreshMs, signal)) {
      await this.read();
      const before = book.records;
      const cells = await Promise.all(
        before.map(async (known, cell) => (cell === book.number ? own() : await refreshed(known, ask, signal, this.#first))),
      );
      if (JSON.stringify(cells) === JSON.stringify(before)) continue;
      book.know(cells);
      this.#first = firstOfMoved(before, cells, this.#first);
      await writeCells(this.#dataDir, cells, this.#first).catch((error: unknown) => this.#warn(error, `cannot write ${cellsFile}`));
    }
  }

  #warn(error: unknown, message: string): void {
    if (this.#trouble !== message) this.#logger.warn({ error: messageOf(error).slice(0, 500) }, message);
    this.#trouble = message;
  }
}
