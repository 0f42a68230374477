import { concatBytes, copyBytes } from '../core/bytes.ts';
import type { RecordPosition } from '../tasks/history-records.ts';
import type { RecordStretch } from './history-block.ts';
import { maxFrameBytes } from './limits.ts';
import { historyMark, pack, unpackFrame } from './pack.ts';
import { FieldReader } from './reader.ts';

export const floorCauses = ['age', 'room'] as const;

/** A node wants no record before this position. None of those is newer than `ts`. */
export interface HistoryFloor {
  readonly position: RecordPosition;
  readonly ts: number;
  readonly cause: (typeof floorCauses)[number];
}

/** The records that a node has, and those that it lacks. */
export interface HistoryCoverage {
  readonly floor: HistoryFloor;
  readonly covered: readonly RecordStretch[];
  readonly gaps: readonly RecordStretch[];
}

/** Limit of each list of stretches in a frame. It has the newest. */
const maxStretches = 4096;

/** `fetch` asks for the newest block within a stretch. */
export type HistoryQuestion = { readonly kind: 'survey' } | ({ readonly kind: 'fetch' } & RecordStretch);

export type HistoryReply =
  ({ readonly kind: 'coverage' } & HistoryCoverage) | { readonly kind: 'block'; readonly bytes: Uint8Array } | { readonly kind: 'none' };

/** Only nodes with records send these frames. */
export type HistoryFrame = { readonly id: number } & (HistoryQuestion | HistoryReply);

export const isHistoryFrame = (frame: Uint8Array): boolean => frame[0] === historyMark;

export const encodeHistoryFrame = (clusterTag: number, frame: HistoryFrame): Uint8Array =>
  concatBytes([Uint8Array.of(historyMark), pack([clusterTag, frame.id, frame.kind, ...fieldsOf(frame)])]);

const pairsOf = (stretches: readonly RecordStretch[]): unknown => stretches.slice(-maxStretches).map(({ from, to }) => [from, to]);

function fieldsOf(frame: HistoryFrame): readonly unknown[] {
  switch (frame.kind) {
    case 'fetch':
      return [frame.from, frame.to];
    case 'coverage':
      return [frame.floor.position, frame.floor.ts, frame.floor.cause, pairsOf(frame.covered), pairsOf(frame.gaps)];
    case 'block':
      return [frame.bytes];
    case 'survey':
    case 'none':
      return [];
  }
}

/** Returns `undefined` if the frame is malformed or of another cluster. */
export function decodeHistoryFrame(clusterTag: number, bytes: Uint8Array): HistoryFrame | undefined {
  const r = new FieldReader(unpackFrame(bytes.subarray(1)));
  if (r.int() !== clusterTag) return undefined;
  const frame = { id: r.int(), ...contentIn(r) };
  return r.ok ? frame : undefined;
}

const stretchIn = (r: FieldReader): RecordStretch => ({ from: r.int(), to: r.int() });

function contentIn(r: FieldReader): HistoryQuestion | HistoryReply {
  const kind = r.oneOf(['survey', 'fetch', 'coverage', 'block', 'none']) ?? 'none';
  switch (kind) {
    case 'fetch':
      return { kind, ...stretchIn(r) };
    case 'coverage': {
      const floor = { position: r.int(), ts: r.int(), cause: r.oneOf(floorCauses) ?? 'age' };
      return { kind, floor, covered: r.list(maxStretches, stretchIn), gaps: r.list(maxStretches, stretchIn) };
    }
    case 'block':
      return { kind, bytes: copyBytes(r.bytes(maxFrameBytes)) };
    case 'survey':
    case 'none':
      return { kind };
  }
}
