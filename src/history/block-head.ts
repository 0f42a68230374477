import { addToCount, streaksOf } from '../core/collections.ts';
import { asText } from '../state/snapshot/snapshot-fields.ts';
import { type Block, sortOf, sortsOf, type TimedStretch } from '../wire/history-block.ts';
import { continuesRun, unpackFields } from '../wire/history-runs.ts';
import { pack } from '../wire/pack.ts';
import { weightOfRecord } from './drafts.ts';
import type { EndFilter } from './queries.ts';

/** All that a node has in memory of a block on its disk. It lets most reads skip the block. */
export interface BlockHead extends TimedStretch {
  /** Blocks are numbered as they are written, which differs between nodes. */
  readonly number: number;
  readonly bytes: number;
  /** The sorts of its records (`sortsOf`). */
  readonly sorts: number;
  /** Their queues and batches, with spaces between them; undefined if there are too many. */
  readonly names: string | undefined;
  /** The queue that takes most of its bytes. */
  readonly mainQueue: string;
  /** The time of the oldest end that one of its records `retried` names; Infinity if it has none. */
  readonly retriedTs: number;
}

const maxNamesLength = 512;

function namesText(names: Iterable<string>): string | undefined {
  const text = [...new Set(names)].join(' ');
  return text.length > maxNamesLength ? undefined : text;
}

/** The name with the highest count. */
export const mostCounted = (counts: ReadonlyMap<string, number>): string | undefined =>
  [...counts].toSorted(([, a], [, b]) => b - a)[0]?.[0];

export function headOfBlock({ from, to, firstTs, lastTs, records }: Block, number: number, bytes: number): BlockHead {
  const runs = streaksOf(records, continuesRun);
  const firsts = runs.map(([first]) => first);
  const queues = new Map<string, number>();
  for (const run of runs) addToCount(queues, run[0].queue, run.length * weightOfRecord(run[0]));
  const batches = firsts.flatMap((record) => (record.kind === 'end' ? (record.task.extras?.batch ?? []) : []));
  const names = namesText([...queues.keys(), ...batches]);
  const retriedTs = Math.min(...firsts.flatMap((record) => (record.kind === 'retried' ? record.endedTs : [])));
  return {
    from,
    to,
    firstTs,
    lastTs,
    number,
    bytes,
    sorts: sortsOf(firsts.map(sortOf)),
    names,
    mainQueue: mostCounted(queues) ?? '',
    retriedTs,
  };
}

/** The head of a block to which the next one was appended. */
export const joinedHeads = (a: BlockHead, b: BlockHead): BlockHead => ({
  from: a.from,
  to: b.to,
  firstTs: a.firstTs,
  lastTs: b.lastTs,
  number: a.number,
  bytes: a.bytes + b.bytes,
  sorts: a.sorts | b.sorts,
  names: a.names === undefined || b.names === undefined ? undefined : namesText(`${a.names} ${b.names}`.split(' ')),
  mainQueue: (a.bytes > b.bytes ? a : b).mainQueue,
  retriedTs: Math.min(a.retriedTs, b.retriedTs),
});

/** False if the block has no record with the names that the filter asks for. */
export const mayHaveNames = ({ names }: BlockHead, { queue, batch }: EndFilter): boolean =>
  [queue, batch].every((name) => name === undefined || names === undefined || ` ${names} `.includes(` ${name} `));

export const encodeBlockHead = ({ from, to, firstTs, lastTs, number, bytes, sorts, names, mainQueue, retriedTs }: BlockHead): Uint8Array =>
  pack([from, to, firstTs, lastTs, number, bytes, sorts, names ?? null, mainQueue, retriedTs]);

export function decodeBlockHead(value: Uint8Array): BlockHead {
  const fields = unpackFields(value);
  return {
    from: fields.number(),
    to: fields.number(),
    firstTs: fields.number(),
    lastTs: fields.number(),
    number: fields.number(),
    bytes: fields.number(),
    sorts: fields.number(),
    names: fields.maybe(asText),
    mainQueue: fields.text(),
    retriedTs: fields.number(),
  };
}
