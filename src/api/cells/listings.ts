import * as z from 'zod';
import { statsAnswer, statsQuery } from '../../contract/history-stats.ts';
import { sumOfStats } from '../../contract/stats-sums.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { weightOfJson } from '../../core/json-text.ts';
import { byText } from '../../core/text.ts';
import { fitting } from '../views.ts';
import { type CellCall, isOutage, missingIn, type CellOutcome, valuesIn, type Way } from './cell-call.ts';
import type { Sending } from './forward.ts';

type Item = Readonly<Record<string, unknown>>;
/** Makes one item of those that have the same name in several cells. */
type Join = (items: readonly { readonly cell: number; readonly item: Item }[]) => Item;

/** A cell that takes longer is named as missing. Clients with three endpoints wait a little longer for each. */
const withinMs = 3000;

const item = z.looseObject({});
const page = z.object({ items: z.array(item), cursor: z.string().optional() });
const limitIn = (query: unknown): number => z.object({ limit: z.number() }).parse(query).limit;
const lengthOf = (each: unknown): number => weightOfJson(JSON.stringify(each));

/** Asks cells at once. @throws QuorateError if this node refuses the request itself, or no cell answers. */
export async function fromAll<T>(
  call: CellCall,
  schema: z.ZodType<T>,
  changesOf: (cell: number) => Partial<Sending> = () => ({}),
  cells = call.cells,
): Promise<readonly CellOutcome<T>[]> {
  const outcomes = await Promise.all(cells.map((cell) => call.outcome(cell, schema, { withinMs, ...changesOf(cell) })));
  const failed = outcomes.flatMap((each) => ('why' in each ? each : []));
  const own = failed.find(({ cell }) => cell === call.own.number);
  const isRefused = own !== undefined && !isOutage(own.why) && own.why.code !== 'not_found' && own.why.code !== 'unknown_agent';
  const worst = isRefused ? own : failed.length === call.own.of ? (failed.find(({ why }) => isOutage(why)) ?? own) : undefined;
  if (worst !== undefined) throw new QuorateError(worst.why);
  // Hundreds of listings may get their last answer together, and then merge their pages.
  await call.context.turn();
  return outcomes;
}

/** A listing in the order of a field. The cursor is the last name, which is a position in every cell. */
export const mergedBy =
  (field: string, join: Join = ([first]) => first?.item ?? {}): Way =>
  async (call) => {
    const limit = limitIn(call.parsedQuery());
    const outcomes = await fromAll(call, page);
    // Beyond the end of the shortest page, that cell may have items that come first.
    const [end] = valuesIn(outcomes)
      .flatMap(({ cursor }) => cursor ?? [])
      .toSorted(byText);
    const byName = new Map<string, Parameters<Join>[0]>();
    for (const { cell, ...outcome } of outcomes)
      for (const each of 'value' in outcome ? outcome.value.items : []) {
        const name = String(each[field]);
        if (end === undefined || name <= end) byName.set(name, [...(byName.get(name) ?? []), { cell, item: each }]);
      }
    const first = [...byName].toSorted(([a], [b]) => byText(a, b)).slice(0, limit);
    const items = fitting(
      first.map(([, same]) => join(same)),
      lengthOf,
    );
    const cursor = items.length < byName.size ? first[items.length - 1]?.[0] : end;
    return { body: { items, cursor, ...missingIn(outcomes) } };
  };

const counts = z.record(z.string(), z.number());

/** Adds up numbers, lists, and numbers by name. */
function sumOf(values: readonly unknown[]): unknown {
  if (values.every((value) => typeof value === 'number')) return values.reduce((sum, value) => sum + value, 0);
  if (values.every((value) => Array.isArray(value)))
    return [...new Map(values.flat().map((each) => [JSON.stringify(each), each])).values()];
  const sums = new Map<string, number>();
  for (const value of values)
    for (const [name, count] of Object.entries(counts.safeParse(value).data ?? {})) sums.set(name, count + (sums.get(name) ?? 0));
  return Object.fromEntries(sums);
}

/** The first item, with the sums of these fields. */
export function withSums(items: readonly Item[], fields: readonly string[]): Item {
  const sums = fields.flatMap((field) => {
    const values = items.map((each) => each[field]).filter((value) => value !== undefined);
    return values.length === 0 ? [] : [[field, sumOf(values)]];
  });
  return { ...items[0], ...Object.fromEntries(sums) };
}

export const summing =
  (...fields: string[]): Join =>
  (same) =>
    withSums(
      same.map((each) => each.item),
      fields,
    );

/** One agent of its registrations. `cells` are those in which it isn't down, or else all that know it. */
export const joinAgents: Join = (same) => {
  const up = same.filter((each) => each.item['status'] !== 'down');
  const shown = up.length === 0 ? same : up;
  return { ...summing('load')(shown), cells: shown.map(({ cell }) => cell) };
};

/** One thing of which several cells have a part. A cell that doesn't know it has none. */
export const joinedBy =
  (join: Join): Way =>
  async (call) => {
    const outcomes = await fromAll(call, item);
    const found = outcomes.flatMap((each) => ('value' in each ? { cell: each.cell, item: each.value } : []));
    const lacking = outcomes.filter((each) => 'why' in each && each.why.code !== 'not_found' && each.why.code !== 'unknown_agent');
    return { body: { ...join(found), ...missingIn(lacking) } };
  };

export const waiting: Way = async (call) => {
  const outcomes = await fromAll(call, z.object({ items: z.array(item), isCut: z.boolean() }));
  const lists = valuesIn(outcomes);
  const all = withSums(lists, ['items']);
  return { body: { ...all, isCut: lists.some(({ isCut }) => isCut), ...missingIn(outcomes) } };
};

const taskPage = page.extend({ items: z.array(z.looseObject({ position: z.string() })), gaps: z.array(item).optional() });
/** In a cursor of tasks: the cell has no more. */
const ended = 'x';

/** Asks the cells that have more. The cursor has a position for each; an empty one is the beginning. */
async function nextPages<T>(call: CellCall, schema: z.ZodType<T>) {
  const { cursor: given, ...fields } = call.query;
  const positions = given === undefined ? call.cells.map(() => '') : [given].join().split('_');
  if (positions.length !== call.own.of || !positions.every((position) => /^(x|\d{1,16}(\.\d{1,10})?)?$/.test(position)))
    throw new QuorateError(failure('invalid_argument', 'query cursor: must be the cursor of a page', { path: 'cursor', in: 'query' }));
  const query = call.parsedQuery(fields);
  const asked = call.cells.filter((cell) => positions[cell] !== ended);
  const outcomes = await fromAll(call, schema, (cell) => ({ query: { ...fields, cursor: positions[cell] || undefined } }), asked);
  return { query, positions, outcomes };
}

export const summedStats: Way = async (call) => {
  const { positions, outcomes } = await nextPages(call, statsAnswer);
  for (const each of outcomes) if ('value' in each) positions[each.cell] = each.value.cursor ?? ended;
  const hasMore = valuesIn(outcomes).some(({ cursor }) => cursor !== undefined);
  const sum = sumOfStats(valuesIn(outcomes), statsQuery.shape.maxCauses.parse(call.query['maxCauses']));
  return { body: { ...sum, cursor: hasMore ? positions.join('_') : undefined, ...missingIn(outcomes) } };
};

/** Tasks by one of their times. */
export const tasksInOrderOf =
  (time: 'createdAt' | 'endedAt'): Way =>
  async (call) => {
    const { query, positions, outcomes } = await nextPages(call, taskPage);
    const { limit, order } = z.object({ limit: z.number(), order: z.string() }).parse(query);
    const pages = outcomes.flatMap((each) => ('value' in each ? { cell: each.cell, ...each.value, taken: 0 } : []));
    const sign = order === 'newest' ? -1 : 1;
    const timeOf = ({ items, taken }: (typeof pages)[number]): string => String(items[taken]?.[time]);
    const merged: { readonly cell: number; readonly task: z.infer<typeof taskPage>['items'][number] }[] = [];
    // A cell with an empty page may still have the next task.
    const isUndecided = time === 'endedAt' && pages.some(({ items, cursor }) => items.length === 0 && cursor !== undefined);
    while (merged.length < (isUndecided ? 0 : limit)) {
      const [next] = pages.filter(({ items, taken }) => taken < items.length).toSorted((a, b) => sign * byText(timeOf(a), timeOf(b)));
      const task = next?.items[next.taken++];
      if (next === undefined || task === undefined) break;
      merged.push({ cell: next.cell, task });
      // The next page of this cell may come before the rest of the others.
      if (next.taken === next.items.length && next.cursor !== undefined) break;
    }
    const shown = fitting(merged, lengthOf);
    for (const { cell, items, cursor = ended } of pages) {
      const own = shown.filter((each) => each.cell === cell);
      positions[cell] = own.length === items.length ? cursor : (own.at(-1)?.task.position ?? positions[cell] ?? '');
    }
    const hasMore = pages.some(({ cell }) => positions[cell] !== ended);
    const items = shown.map(({ task: { position: _position, ...task } }) => task);
    return {
      body: { items, cursor: hasMore ? positions.join('_') : undefined, gaps: withSums(pages, ['gaps'])['gaps'], ...missingIn(outcomes) },
    };
  };
