import { landingNoteSchema } from '../../../contract/coding/landing.ts';
import type { OpenChange } from '../../../contract/coding/reviews.ts';
import { jsonIn } from '../../../core/parse-json.ts';
import { byText } from '../../../core/text.ts';
import type { Gap } from '../../../history/queries.ts';
import type { NodeService } from '../../../node/service.ts';
import { changesGroup, type HistoryRecord, type RecordPosition } from '../../../tasks/history-records.ts';
import { unfinishedTask } from '../../find-task.ts';
import type { ReadBounds } from '../../past/task-records.ts';
import { changeOrWhyNot } from '../landings/items.ts';
import { openChangeOf } from './open-change.ts';

/** All that may alter the assessment of a change, besides its own records. */
interface Ties {
  /** Its race and its landings. */
  readonly tasks: readonly (string | undefined)[];
  readonly vote: string | undefined;
  readonly hasOtherVersions: boolean;
}

/** A task whose newest record, of this time, doesn't settle its change. */
interface Candidate {
  readonly ts: number;
  assessed?: { readonly change: OpenChange | undefined; readonly ties: Ties; readonly stamp: string } | undefined;
}

const maxCandidates = 1000;
/** Another member may fill a gap of the history later. */
const gapRecheckMs = 60_000;

/**
 * The changes that are neither merged nor rejected. This is only a cache of the history. It reads the records of
 * `changesGroup` that are new since the last call, so tasks without a change cost nothing.
 */
export class OpenChanges {
  readonly #node: NodeService;
  /** By the id of the task, the oldest first. */
  readonly #candidates = new Map<string, Candidate>();
  #cursor: RecordPosition | undefined;
  /** The newest record of the group. */
  #newest: RecordPosition | undefined;
  #erasedIndex = 0;
  #begunTs = 0;
  /** The time of the newest candidate that was dropped for lack of room. */
  #cutTs = 0;
  #gaps: readonly Gap[] = [];
  #lastCall: Promise<unknown> = Promise.resolve();

  constructor(node: NodeService) {
    this.#node = node;
  }

  /** Batch by batch, in row order. @throws QuorateError if the history can't be read now. */
  list(bounds: ReadBounds): Promise<{ readonly items: readonly OpenChange[]; readonly isCut: boolean; readonly gaps: readonly Gap[] }> {
    const call = this.#lastCall.then(async () => {
      await this.#catchUp(bounds);
      const horizonTs = this.#node.state().history.horizonAt(this.#node.logTs());
      const items: OpenChange[] = [];
      for (const [id, candidate] of this.#candidates) {
        const change = candidate.ts > horizonTs ? await this.#assess(id, candidate, bounds) : undefined;
        if (change !== undefined) items.push(change);
      }
      items.sort((a, b) => byText(a.batch ?? '', b.batch ?? '') || (a.row ?? 0) - (b.row ?? 0) || byText(a.id, b.id));
      return { items, isCut: this.#cutTs > Math.max(0, horizonTs), gaps: this.#gaps };
    });
    this.#lastCall = call.catch(() => {});
    return call;
  }

  async #catchUp(bounds: ReadBounds): Promise<void> {
    const { history } = this.#node.state();
    const ts = this.#node.logTs();
    const isGapDue = this.#gaps.length > 0 && ts - this.#begunTs > gapRecheckMs;
    if (history.erasedIndex !== this.#erasedIndex || isGapDue) {
      this.#candidates.clear();
      this.#cursor = undefined;
      this.#erasedIndex = history.erasedIndex;
      this.#begunTs = ts;
      this.#cutTs = 0;
      this.#gaps = [];
    }
    const last = history.to - 1;
    if (last < history.from || last === this.#cursor) return;
    const lookup = { key: changesGroup, order: 'oldest', full: false, cursor: this.#cursor } as const;
    const { gaps } = await this.#node.history.lookup(lookup, (record) => this.#take(record), bounds);
    this.#gaps = [...this.#gaps, ...gaps];
    this.#cursor = last;
  }

  #take(record: HistoryRecord): 'next' {
    this.#newest = record.position;
    this.#candidates.delete(record.id);
    if (!settles(record)) this.#candidates.set(record.id, { ts: record.ts });
    for (const [id, { ts }] of this.#candidates) {
      if (this.#candidates.size <= maxCandidates) break;
      this.#candidates.delete(id);
      this.#cutTs = ts;
    }
    return 'next';
  }

  async #assess(id: string, candidate: Candidate, bounds: ReadBounds): Promise<OpenChange | undefined> {
    // A worker attaches the files of a change before its task ends.
    if (unfinishedTask(this.#node, id) !== undefined) return (candidate.assessed = undefined);
    const { assessed } = candidate;
    if (assessed !== undefined && assessed.stamp === this.#stampOf(assessed.ties)) return assessed.change;
    const found = await changeOrWhyNot(this.#node, id, bounds);
    if (typeof found === 'string') return void this.#candidates.delete(id);
    const revision = found.revises?.revision;
    const ties = {
      tasks: [found.task.extras?.parent?.id, found.landings[0]?.id, revision?.landing?.id],
      vote: found.facts.vote,
      hasOtherVersions: (revision ?? found.request) !== undefined,
    };
    const stamp = this.#stampOf(ties);
    candidate.assessed = { ties, stamp, change: await openChangeOf(this.#node, found, bounds) };
    return candidate.assessed.change;
  }

  #stampOf({ tasks, vote, hasOtherVersions }: Ties): string {
    const ends = tasks.map((id) => unfinishedTask(this.#node, id) === undefined);
    return [...ends, vote && this.#node.votes?.view(vote)?.state, hasOtherVersions && this.#newest].join();
  }
}

const settles = (record: HistoryRecord): boolean =>
  record.kind === 'review'
    ? record.verdict !== 'approved'
    : record.kind === 'landing' && landingNoteSchema.safeParse(jsonIn(record.note)).data?.state === 'merged';
