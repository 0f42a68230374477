import type { TaskId } from '../core/ids.ts';
import { stepLimits } from '../core/steps.ts';
import type { ChildEnd, Logbook, OpenWait, SpawnedChild, WaitEnd } from './logbook.ts';
import { failureText } from './task.ts';

// When an open wait ends, and with which outcome. `transitions.ts` carries that out.

/** The children that a wait is for. */
export function joinedChildren({ children }: Logbook, { name, kind, names }: OpenWait): readonly SpawnedChild[] {
  if (kind === 'call') return children.filter(({ spawn }) => spawn === name);
  return isJoin(kind) ? children.filter(({ spawn }) => names.includes(spawn)) : [];
}

export const isJoin = (kind: OpenWait['kind']): boolean => kind === 'join' || kind === 'race';

export const openCallOf = ({ waits }: Logbook, child: TaskId): OpenWait | undefined =>
  waits.find(({ kind, names }) => kind === 'call' && names[0] === child);

/** The open waits that the end of this child may end. */
export function waitsForChild(logbook: Logbook, child: TaskId): readonly OpenWait[] {
  const call = openCallOf(logbook, child);
  if (call !== undefined) return [call];
  const { spawn = '' } = logbook.children.find(({ id }) => id === child) ?? {};
  return logbook.waits.filter(({ kind, names }) => isJoin(kind) && names.includes(spawn));
}

/** The wait that gets a new signal. It is the newest, because an older one may have lost a race. */
export const waitForSignal = ({ waits }: Logbook, signal: string): OpenWait | undefined =>
  waits.findLast(({ kind, names }) => kind === 'signal' && names.includes(signal));

/** The waits whose time is over, the earliest first. */
export const overdueWaits = ({ waits, dueTs }: Logbook, ts: number): readonly OpenWait[] =>
  dueTs > ts ? [] : waits.filter(({ untilTs = Infinity }) => untilTs <= ts).toSorted((a, b) => (a.untilTs ?? 0) - (b.untilTs ?? 0));

/** The outcome that a wait has now; undefined while it goes on. After its time it is null. */
export function dueEndOf(logbook: Logbook, wait: OpenWait, ts: number): WaitEnd | undefined {
  const { kind, names, untilTs = Infinity } = wait;
  if (kind === 'call') return endOfCall(logbook.ends.findLast(({ id }) => id === names[0]));
  const signal = kind === 'signal' ? logbook.inbox.find((each) => names.includes(each.name)) : undefined;
  const met = signal === undefined ? joinText(logbook, wait) : `{"name":${JSON.stringify(signal.name)},"value":${signal.value}}`;
  return met === undefined && ts < untilTs ? undefined : { value: met ?? 'null', signal };
}

/** The result stays in the copy of the child's end. Readers fill it in (`whole-joins.ts`). */
function endOfCall(end: ChildEnd | undefined): WaitEnd | undefined {
  if (end === undefined) return undefined;
  return { value: JSON.stringify({ task: end.id, state: end.state }), error: end.state === 'succeeded' ? undefined : failureText(end) };
}

/** The winner of a race, or else all ends in the order of the children; undefined until it is decided. */
function joinText(logbook: Logbook, wait: OpenWait): string | undefined {
  if (!isJoin(wait.kind)) return undefined;
  const places = new Map(joinedChildren(logbook, wait).map(({ id }, place) => [id, place]));
  const ends = logbook.ends.filter(({ id }) => places.has(id));
  const winner = wait.kind === 'race' ? ends.find(({ state }) => state === 'succeeded') : undefined;
  if (winner !== undefined) return endsText([winner]);
  return ends.length < places.size ? undefined : endsText(ends.toSorted((a, b) => (places.get(a.id) ?? 0) - (places.get(b.id) ?? 0)));
}

/** Results and errors beyond the limit of a value are `omitted`. Readers fill them in (`whole-joins.ts`). */
function endsText(ends: readonly ChildEnd[]): string {
  let room: number = stepLimits.valueLength;
  const texts = ends.map(({ id, state, result, error }) => {
    const [field, text] = state === 'succeeded' ? ['result', result] : ['error', JSON.stringify(error)];
    const fits = text !== undefined && text.length <= room;
    if (fits) room -= text.length;
    return `{"id":"${id}","state":"${state}",${fits ? `"${field}":${text}` : '"omitted":true'}}`;
  });
  return `[${texts.join(',')}]`;
}
