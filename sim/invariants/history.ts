import type { NodeId } from '../../src/core/ids.ts';
import { versionWith } from '../../src/core/state-rules.ts';
import type { SaveBatch } from '../../src/storage/store.ts';
import type { HistoryRecord, RecordPosition } from '../../src/tasks/history-records.ts';
import type { RecordStretch } from '../../src/wire/history-block.ts';
import { hold } from '../violation.ts';
import { type AppliedCommand, type Invariant, isRealState, type NodeView } from './invariant.ts';

// The invariants of docs/decisions/0057-history-beside-the-state.md.

/** All that a record says, with sorted names. It leaves out derived fields, and defaults that decoding spells out. */
export const printOfRecord = (record: HistoryRecord): string =>
  JSON.stringify(record, (name, value: unknown) => {
    if (name === 'digest' || name === 'signature' || (name === 'losses' && value === 0)) return undefined;
    if (value instanceof Map || value instanceof Uint8Array) return [...value];
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.length === 0 ? undefined : value;
    return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
  }).replace('"extras":{},', '');

/** Orders to erase: of ids that no later task has, and of all up to a time. */
export interface Erased {
  readonly ids: ReadonlySet<string>;
  readonly floorTs: number;
}

const isAmong = ({ id, ts }: HistoryRecord, { ids, floorTs }: Erased): boolean => ids.has(id) || ts <= floorTs;

/** A linearizable read, with all its pages. */
export interface HistoryRead {
  readonly node: NodeId;
  readonly isWanted: (record: HistoryRecord) => boolean;
  /** From the node's floor to the end of its history at the read point. */
  readonly within: RecordStretch;
  readonly erasedBefore: Erased;
  /** Oldest first. */
  readonly found: readonly HistoryRecord[];
  readonly gaps: readonly RecordStretch[];
}

/** All nodes make the same records of the log. Reads return just these, or name a gap. */
export class HistoryIsOfTheLog implements Invariant {
  readonly name = 'history-is-of-the-log';
  /** As far as any node has applied the log. It is replaced, and never changes. */
  erased: Erased = { ids: new Set(), floorTs: 0 };
  readonly #records = new Map<RecordPosition, { readonly record: HistoryRecord; readonly print: string }>();

  get records(): readonly HistoryRecord[] {
    return Array.from(this.#records.values(), ({ record }) => record);
  }

  onKept({ id, replica: { state } }: NodeView, records: readonly HistoryRecord[]): void {
    for (const record of records) {
      hold(
        !isRealState(state) || state.version >= versionWith.history,
        this.name,
        () => `${id} makes a record that an earlier release doesn't`,
      );
      if (this.#records.has(record.position)) this.#compare(id, record);
      else this.#records.set(record.position, { record, print: printOfRecord(record) });
    }
  }

  onCommand({ replica }: NodeView, { command: { command }, result, isFirst }: AppliedCommand): void {
    if (!isFirst || !result.ok) return;
    const { ids, floorTs } = this.erased;
    if (command.op === 'EraseTasks') this.erased = { ids: new Set([...ids, ...command.ids.map(({ task }) => task)]), floorTs };
    if (command.op === 'PutHistory')
      this.erased = { ids, floorTs: Math.max(floorTs, Math.min(command.floorTs ?? 0, replica.state.ts ?? 0)) };
  }

  checkRead({ node, isWanted, within, erasedBefore, found, gaps }: HistoryRead): void {
    for (const [at, record] of found.entries()) {
      this.#compare(node, record);
      const isInPlace = isWanted(record) && record.position > (found[at - 1]?.position ?? -1);
      hold(isInPlace, this.name, () => `${node} returns record ${record.position} twice, out of order or unasked`);
      hold(!isAmong(record, erasedBefore), 'erased-stays-erased', () => `${node} returns a record of ${record.id}, which was erased`);
    }
    const positions = new Set(found.map(({ position }) => position));
    for (const [position, { record }] of this.#records) {
      const isIn = ({ from, to }: RecordStretch): boolean => position >= from && position < to;
      if (isIn(within) && isWanted(record) && !isAmong(record, this.erased))
        hold(positions.has(position) || gaps.some(isIn), 'gaps-are-told', () => `${node} leaves out record ${position}, and names no gap`);
    }
  }

  #compare(node: NodeId, record: HistoryRecord): void {
    const own = printOfRecord(record);
    const agreed = this.#records.get(record.position)?.print;
    hold(own === agreed, this.name, () => `${node} has ${own} in place of ${agreed}`);
  }
}

/** The time that a snapshot may wait for the history, and a second for the snapshot itself. */
const maxSnapshotUs = 6_000_000;

/**
 * For worlds in which the disks of the logs are quick and sound. A history that hangs holds up no snapshot for long.
 * And a node has a gap only for a reason.
 */
export class HistoryKeepsPace implements Invariant {
  readonly name = 'history-holds-nothing-up';
  /** Nodes that got a snapshot, or whose history had a fault. */
  readonly excused = new Set<NodeId>();
  readonly #nowUs: () => number;
  readonly #takenUs = new Map<NodeId, number>();

  constructor(nowUs: () => number) {
    this.#nowUs = nowUs;
  }

  onSaving({ id }: NodeView, { snapshotChunk }: SaveBatch): void {
    if (snapshotChunk !== undefined) this.excused.add(id);
  }

  onSnapshotTaken({ id }: NodeView): void {
    this.#takenUs.set(id, this.#nowUs());
  }

  onSnapshotWritten({ id }: NodeView): void {
    const tookUs = this.#nowUs() - (this.#takenUs.get(id) ?? Infinity);
    hold(tookUs <= maxSnapshotUs, this.name, () => `a snapshot of ${id} took ${tookUs / 1000} ms`);
  }

  checkGaps(id: NodeId, gaps: readonly RecordStretch[]): void {
    if (!this.excused.has(id)) hold(gaps.length === 0, 'crashes-make-no-gap', () => `${id} lacks the records from ${gaps[0]?.from} on`);
  }
}
