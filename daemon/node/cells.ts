import { join } from 'node:path';
import * as z from 'zod';
import { httpUrl } from '../../src/contract/url.ts';
import { maxCells } from '../../src/core/cell.ts';
import { messageOf } from '../../src/core/errors.ts';
import { type CellBook, type CellRecord, type Genesis, type Logger, type SignedRoster, writeDurably } from '../../src/index.ts';
import { pause } from '../cli/http.ts';
import { readSettings } from '../cli/user-file.ts';

/** File in the data directory with the last known voters of all cells. */
export const cellsFile = 'cells.json';

const voter = z.strictObject({ nodeId: z.string().max(128), http: httpUrl, first: httpUrl.optional() });
export const cellRecords = z.array(z.strictObject({ clusterId: z.string().max(128), voters: z.array(voter).max(128) })).max(maxCells);
const fileSchema = z.strictObject({ cells: cellRecords });

/** A liar can give any text as an address. Such a voter still counts, or the liar would be the only one left. */
const votersIn = (members: readonly { readonly nodeId: string; readonly http: string; readonly voter?: boolean | undefined }[]) =>
  members
    .flatMap(({ nodeId, http, voter: votes = true }) =>
      votes ? { nodeId, http: httpUrl.safeParse(http).data ?? 'http://unknown.invalid' } : [],
    )
    .slice(0, 128);

export const recordOf = ({ clusterId, members }: Genesis): CellRecord => ({ clusterId, voters: votersIn(members) });

export const writeCells = (dataDir: string, cells: readonly CellRecord[]): Promise<void> =>
  writeDurably(join(dataDir, cellsFile), `${JSON.stringify({ cells }, undefined, 2)}\n`, 0o644);

/** Asks the node at a URL for the members of the cluster with this id. */
type AskCell = (url: string, clusterId: string, signal: AbortSignal) => Promise<SignedRoster | undefined>;

/**
 * The voters of a cell, as most of its known voters say. They get the tokens of clients, so the word of as many as may
 * lie changes nothing.
 */
export async function refreshed(known: CellRecord, ask: AskCell, signal: AbortSignal): Promise<CellRecord> {
  const { clusterId, voters } = known;
  const answers = voters.map(async ({ nodeId, http, first = http }) => {
    const both = await Promise.all([...new Set([http, first])].map((url) => ask(url, clusterId, signal)));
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
  if (best === undefined || best.named.length === 0 || best.count <= (voters.length - 1) / 3) return known;
  const firsts = new Map(voters.map(({ nodeId, http, first = http }) => [nodeId, first]));
  const named = best.named.map(({ nodeId, http }) => {
    const first = firsts.get(nodeId) ?? http;
    return first === http ? { nodeId, http } : { nodeId, http, first };
  });
  return { clusterId, voters: named };
}

const refreshMs = 10_000;

/** Keeps a node's book of cells and its `cells.json` up to date. Each cell says itself who its voters are. */
export class CellKeeper {
  readonly #book: CellBook;
  readonly #dataDir: string;
  readonly #logger: Logger;
  #trouble = '';

  constructor(book: CellBook, dataDir: string, logger: Logger) {
    this.#book = book;
    this.#dataDir = dataDir;
    this.#logger = logger;
  }

  /** Without the file, the node still serves its own cell. It is read before each refresh, so it may be edited. */
  async read(): Promise<void> {
    try {
      const { cells } = fileSchema.parse(JSON.parse(await readSettings(join(this.#dataDir, cellsFile))));
      if (cells.length !== this.#book.of) throw new Error(`it has ${cells.length} cells, and the genesis ${this.#book.of}`);
      this.#book.know(cells);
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
        before.map(async (known, cell) => (cell === book.number ? own() : await refreshed(known, ask, signal))),
      );
      if (JSON.stringify(cells) === JSON.stringify(before)) continue;
      book.know(cells);
      await writeCells(this.#dataDir, cells).catch((error: unknown) => this.#warn(error, `cannot write ${cellsFile}`));
    }
  }

  #warn(error: unknown, message: string): void {
    if (this.#trouble !== message) this.#logger.warn({ error: messageOf(error).slice(0, 500) }, message);
    this.#trouble = message;
  }
}
