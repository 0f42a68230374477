import { pageWith } from '../../../src/contract/lenient.ts';
import { type LockAnswer, lockSchema } from '../../cli/answers/locks.ts';
import { everyItem } from '../../cli/http.ts';
import { fieldText } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { polled } from '../../cli/watch.ts';

type Place = LockAnswer['waiters'][number] & Partial<LockAnswer['holders'][number]>;

const head = ['STATE', 'FENCE', 'OWNER', 'SINCE', 'VALUE'];

function stateOf({ fence, ended, keptUntil }: Place): string {
  if (ended === 'kept') return `kept until ${keptUntil}`;
  return ended ?? (fence === undefined ? 'waiting' : 'holding');
}

const rowOf = (place: Place): string[] => [stateOf(place), `${place.fence ?? '-'}`, place.owner ?? '-', place.since, place.value ?? '-'];

export async function showLock(path: string, { http, printer, settings: { consistency } }: Session): Promise<void> {
  const answer = await http.request('GET', path, { query: { consistency } });
  const { name, holders, waiters } = lockSchema.parse(answer);
  if (printer.format !== 'table' || holders.length === 0) return printer.value(answer, () => `${name} is free`);
  return printer.rows<Place>(answer, [...holders, ...waiters], head, rowOf);
}

/** Prints all locks that are held, with a row for each holder. */
export async function listLocks({ http, printer, settings: { consistency } }: Session): Promise<void> {
  const items: LockAnswer[] = [];
  for await (const lock of everyItem(() => http, '/v1/locks', pageWith(lockSchema), { consistency })) items.push(lock);
  if (printer.format === 'table' && items.length === 0) return printer.value({ items }, () => 'no lock is held');
  if (printer.format !== 'table') return printer.rows({ items }, items, [], () => []);
  const rows = items.flatMap(({ name, holders, waiters }) => holders.map((holder) => [name, `${waiters.length}`, ...rowOf(holder)]));
  return printer.rows({ items }, rows, ['LOCK', 'WAITERS', ...head], (row) => row);
}

export async function followLock(path: string, session: Session): Promise<void> {
  const lockIn = (answer: unknown): LockAnswer => lockSchema.parse(answer);
  for await (const lock of polled(session, path, lockIn, ({ version }) => version)) session.printer.event(lock, () => lineOf(lock));
}

function lineOf({ name, holders, waiters }: LockAnswer): string {
  const held = holders.map(({ owner, fence, value, ended }) => fieldsOf({ holder: owner ?? '-', fence, value, ended }));
  return [name, ...(held.length === 0 ? ['free'] : held), ...waiters.map(({ owner = '-' }) => fieldText('waiter', owner))].join('  ');
}

const fieldsOf = (fields: Readonly<Record<string, unknown>>): string =>
  Object.entries(fields)
    .flatMap(([field, value]) => (value === undefined ? [] : fieldText(field, value)))
    .join('  ');
