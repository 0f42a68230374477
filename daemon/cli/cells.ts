import { InvalidArgumentError } from 'commander';
import * as z from 'zod';
import { merged } from '../../src/client/link/merge.ts';
import { statusAnswer } from '../../src/contract/answers/status.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { type Cell, cellsFrom, maxCells } from '../../src/core/cell.ts';
import { usageError } from './errors.ts';
import type { Session } from './session.ts';

export const cellsOption = [
  '--cells <n>',
  'number of cells, a power of two; each has all the nodes that are asked for, and a part of the keys and tasks',
  (text: string): number => {
    if (/^\d+$/.test(text) && Number.isInteger(Math.log2(Number(text))) && Number(text) <= maxCells) return Number(text);
    throw new InvalidArgumentError(`Expected a power of two from 1 to ${maxCells}.`);
  },
] as const;

const placeSchema = pickFields(statusAnswer, 'appliedIndex', 'cell');

/** The cell of the node that answers; undefined with one cell. If none answers, the next request will say why. */
export const askedCell = async ({ http }: Pick<Session, 'http'>): Promise<Cell | undefined> =>
  placeSchema.safeParse(await http.request('GET', '/v1/status').catch(() => undefined)).data?.cell;

/** Follows the events of some kinds. With cells, each event has its `cell`. */
export type Follow = (kinds: string | undefined) => AsyncIterable<{ readonly data: unknown }>;

/** Notes where the log of each cell is now, or of the one of `--cell`. The events that follow can be read later. */
export async function eventsFromNow({ http }: Pick<Session, 'http'>): Promise<Follow> {
  const { appliedIndex, cell } = placeSchema.parse(await http.request('GET', '/v1/status'));
  if (cell === undefined) return (kinds) => http.events('/v1/events', { kinds, from: appliedIndex });
  const indexOf = async (number: number): Promise<number> =>
    placeSchema.parse(await http.request('GET', '/v1/status', { query: { cell: number } })).appliedIndex;
  const cells = http.cell === undefined ? cellsFrom(0, cell.of) : [http.cell];
  const places = await Promise.all(cells.map(async (number) => ({ number, from: await indexOf(number) })));
  return (kinds) => fromCells({ http }, places, kinds);
}

/** The events after an index, or from now on. @throws CliError if it isn't clear whose log the index counts. */
export async function eventsAfter({ http }: Pick<Session, 'http'>, from: number | undefined): Promise<Follow> {
  const cell = await askedCell({ http });
  if (cell === undefined) return (kinds) => http.events('/v1/events', { from, kinds });
  if (http.cell === undefined && (from ?? 0) > 0)
    throw usageError(`each of the ${cell.of} cells counts its own log`, 'say with --cell whose index --from is');
  const places = (http.cell === undefined ? cellsFrom(0, cell.of) : [http.cell]).map((number) => ({ number, from }));
  return (kinds) => fromCells({ http }, places, kinds);
}

function fromCells(
  { http }: Pick<Session, 'http'>,
  places: readonly { readonly number: number; readonly from: number | undefined }[],
  kinds: string | undefined,
): ReturnType<Follow> {
  const left = new AbortController();
  const sources = places.map(async function* ({ number: cell, from }) {
    for await (const { data } of (await http.inCell(cell, left.signal)).events('/v1/events', { from, kinds }))
      yield { data: { ...z.looseObject({}).parse(data), cell } };
  });
  return merged(sources, () => left.abort());
}
