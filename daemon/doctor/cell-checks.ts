import * as z from 'zod';
import { pageWith } from '../../src/contract/lenient.ts';
import { cellsFrom } from '../../src/core/cell.ts';
import { type Status, statusSchema } from '../cli/answers/status.ts';
import { everyItem, type CliHttp } from '../cli/http.ts';
import type { Session } from '../cli/session.ts';
import { type Check, healthChecks } from './cluster-checks.ts';
import { viewsOf } from './member-view.ts';

/** One cell's copy of something that all must have: texts by name. */
type Holdings = ReadonlyMap<string, string>;

const record = z.looseObject({});
/** Fields that each cell has of its own. */
const ownFields = new Set(['pause', 'spent', 'periodEndsAt', 'waiting', 'running', 'tasks', 'level', 'closed', 'creator', 'expires']);

async function named(http: CliHttp, path: string, field: string, cell: number): Promise<Holdings> {
  const found = new Map<string, string>();
  const all =
    field === 'id'
      ? pageWith(record).parse(await http.request('GET', path, { query: { cell } })).items
      : everyItem(() => http, path, pageWith(record), { cell: String(cell) });
  for await (const item of all)
    found.set(String(item[field]), JSON.stringify(Object.entries(item).filter(([name]) => !ownFields.has(name))));
  return found;
}

const subjects = [
  {
    name: 'tokens',
    read: (http: CliHttp, cell: number) => named(http, '/v1/tokens', 'id', cell),
    next: 'revoke it with `quorate token revoke ID`, and create another if it is needed',
  },
  {
    name: 'queues',
    read: (http: CliHttp, cell: number) => named(http, '/v1/queues', 'name', cell),
    next: 'compare `quorate queue get NAME --cell N`, then repeat `quorate queue set` or `quorate queue delete`',
  },
  {
    name: 'routes',
    read: async (http: CliHttp, cell: number): Promise<Holdings> => {
      const { rules } = z.object({ rules: z.unknown() }).parse(await http.request('GET', '/v1/routes', { query: { cell } }));
      return new Map([['the table', JSON.stringify(rules)]]);
    },
    next: 'compare `quorate route list --cell N`, then set the rules again',
  },
];

/** The differences between cells, in words. */
function differences(cells: readonly { readonly cell: number; readonly has: Holdings }[]): string[] {
  return [...new Set(cells.flatMap(({ has }) => [...has.keys()]))].flatMap((name) => {
    const lacking = cells.filter(({ has }) => !has.has(name)).map(({ cell }) => cell);
    if (lacking.length > 0) return `${name} lacks in cell ${lacking.join(', ')}`;
    const other = cells.find(({ has }) => has.get(name) !== cells[0]?.has.get(name));
    return other === undefined ? [] : `${name} differs in cell ${cells[0]?.cell} and cell ${other.cell}`;
  });
}

/** The status of each cell through the node that is asked; undefined for a cell that doesn't answer. */
export const statusOfCells = (
  http: CliHttp,
  of: number,
  limit: { readonly timeoutMs?: number } = {},
): Promise<readonly (Status | undefined)[]> =>
  Promise.all(
    cellsFrom(0, of).map(
      async (cell) =>
        statusSchema.safeParse(await http.request('GET', '/v1/status', { query: { cell }, ...limit }).catch(() => undefined)).data,
    ),
  );

/** The health of all cells but one. */
export async function cellHealth(own: number, statuses: readonly (Status | undefined)[], session: Session): Promise<readonly Check[]> {
  const health = statuses.map(async (status, cell): Promise<Check[]> => {
    const name = `cell ${cell}`;
    if (cell === own) return [];
    if (status === undefined)
      return [
        { name, ok: false, detail: `no node of ${name} answers this one`, next: "start its nodes, or correct the node's cells.json" },
      ];
    const bad = healthChecks(status, await viewsOf(status, session)).filter(({ ok }) => !ok);
    const detail = bad.map((check) => check.detail).join('; ') || 'has a leader, and all members answer';
    return [{ name, ok: bad.length === 0, detail, next: `see \`quorate status --cell ${cell}\`` }];
  });
  return (await Promise.all(health)).flat();
}

/** The health of the other cells, and whether all have the same tokens, queues and routes. None with one cell. */
export async function cellChecks({ cell: own }: Status, session: Session): Promise<readonly Check[]> {
  if (own === undefined) return [];
  const statuses = await statusOfCells(session.http, own.of);
  const health = cellHealth(own.number, statuses, session);
  const up = cellsFrom(0, own.of).filter((cell) => statuses[cell] !== undefined);
  const same = subjects.map(async ({ name, read, next }): Promise<Check[]> => {
    // Tokens are for administrators, and a cell may have no leader.
    const answers = await Promise.all(up.map(async (cell) => ({ cell, has: await read(session.http, cell).catch(() => undefined) })));
    const cells = answers.flatMap(({ cell, has }) => (has === undefined ? [] : { cell, has }));
    if (cells.length < 2) return [];
    const found = differences(cells);
    const detail = found.slice(0, 5).join('; ') || `the same in ${cells.length} of ${own.of} cells`;
    return [{ name: `${name} of cells`, ok: found.length === 0, detail, next }];
  });
  return (await Promise.all([health, ...same])).flat();
}
