import { InvalidArgumentError } from 'commander';
import * as z from 'zod';
import type { ServerEvent } from '../../src/client/link/http-body.ts';
import { eventFeed } from '../../src/client/watch/event-feed.ts';
import type { Feed } from '../../src/client/watch/staleness.ts';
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

/** All cells, or the one of `--cell`. A cluster without cells has one, which has no number. */
export async function askedCells({ http }: Pick<Session, 'http'>): Promise<readonly (number | undefined)[]> {
  const { cell: own } = placeSchema.parse(await http.request('GET', '/v1/status'));
  return own === undefined || http.cell !== undefined ? [http.cell] : cellsFrom(0, own.of);
}

/**
 * Follows the events of some kinds. With cells, each event has its `cell`. Those for a `watch` have proofs, and outlast
 * any outage.
 */
export type Follow = (kinds: string | undefined, purpose: 'watch' | 'wait') => Feed<unknown>;

/** Where to begin in the log of a cell, or of the whole cluster. */
interface Place {
  readonly cell?: number;
  readonly from: number | undefined;
}

/** Notes where the log of each cell is now, or of the one of `--cell`. The events that follow can be read later. */
export async function eventsFromNow({ http }: Pick<Session, 'http'>): Promise<Follow> {
  const { appliedIndex, cell: own } = placeSchema.parse(await http.request('GET', '/v1/status'));
  if (own === undefined) return followFrom(http, [{ from: appliedIndex }]);
  const indexOf = async (cell: number): Promise<number> =>
    placeSchema.parse(await http.request('GET', '/v1/status', { query: { cell } })).appliedIndex;
  const cells = http.cell === undefined ? cellsFrom(0, own.of) : [http.cell];
  return followFrom(http, await Promise.all(cells.map(async (cell) => ({ cell, from: await indexOf(cell) }))));
}

/** The events after an index, or from now on. @throws CliError if it isn't clear whose log the index counts. */
export async function eventsAfter({ http }: Pick<Session, 'http'>, from: number | undefined): Promise<Follow> {
  const own = await askedCell({ http });
  if (own === undefined) return followFrom(http, [{ from }]);
  if (http.cell === undefined && (from ?? 0) > 0)
    throw usageError(`each of the ${own.of} cells counts its own log`, 'say with --cell whose index --from is');
  return followFrom(
    http,
    (http.cell === undefined ? cellsFrom(0, own.of) : [http.cell]).map((cell) => ({ cell, from })),
  );
}

const followFrom =
  (http: Session['http'], places: readonly Place[]): Follow =>
  (kinds, purpose) => {
    const left = new AbortController();
    async function* eventsAt({ cell, from }: Place): AsyncGenerator<ServerEvent> {
      const own = cell === undefined ? http : await http.inCell(cell, left.signal);
      for await (const event of own.events({ from, kinds }, purpose === 'watch' ? left.signal : undefined))
        yield cell === undefined ? event : { ...event, data: { ...z.looseObject({}).parse(event.data), cell } };
    }
    return eventFeed(new Map(places.map((place) => [place.cell ?? 0, eventsAt(place)])), () => left.abort());
  };
