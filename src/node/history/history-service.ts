import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { lastBlockIn } from '../../history/coverage.ts';
import type { HistoryStatus, TaskHistory } from '../../history/history.ts';
import type { EndScan, EndVisitor, Lookup, ReadOutcome, RecordVisitor } from '../../history/queries.ts';
import { lookUp, scanEnds } from '../../history/reads.ts';
import { overlapsOf } from '../../history/stretches.ts';
import type { Replica } from '../../replica/replica.ts';
import { upgradeNeeded } from '../../state/versions.ts';
import { promiseOf, type Routine } from '../../storage/routine.ts';
import type { Block, RecordStretch } from '../../wire/history-block.ts';
import { type HistoryFileEnd, writeHistoryFile } from '../disk/history-file.ts';
import type { NodeHistory, TokenBounds } from '../service.ts';

interface HistoryServiceParts {
  readonly history: TaskHistory;
  readonly replica: Pick<Replica, 'id' | 'state' | 'raft' | 'scrub'>;
  readonly clusterId: string;
  readonly nameOf: (node: NodeId) => string | undefined;
}

type FileOf = Parameters<NodeHistory['file']>[0];

/** Offers a node's history to its routes, as promises. */
export class HistoryService implements NodeHistory {
  readonly #parts: HistoryServiceParts;
  readonly #history: TaskHistory;
  readonly #turns = new ReadLimiter();

  constructor(parts: HistoryServiceParts) {
    this.#parts = parts;
    this.#history = parts.history;
  }

  async scan(scan: EndScan, visit: EndVisitor, bounds: TokenBounds = {}): Promise<ReadOutcome> {
    return await this.#unlessHeld(
      await this.#inTurn(
        this.#history.read((context) => scanEnds(context, scan, visit)),
        bounds,
      ),
    );
  }

  async lookup(lookup: Lookup, visit: RecordVisitor, bounds: TokenBounds = {}): Promise<ReadOutcome> {
    return await this.#unlessHeld(
      await this.#inTurn(
        this.#history.read((context) => lookUp(context, lookup, visit)),
        bounds,
      ),
    );
  }

  status(): HistoryStatus {
    const status = this.#history.status();
    return { ...status, isErasing: status.isErasing || this.#parts.replica.scrub.isDue };
  }

  async report(bounds: TokenBounds = {}): ReturnType<NodeHistory['report']> {
    await this.#inTurn(this.#history.coverage(), bounds);
    const movedAside = await promiseOf(this.#history.movedAside());
    return { ...this.status(), movedAside };
  }

  async file(snapshot: FileOf, bounds: TokenBounds = {}): Promise<AsyncIterable<Uint8Array>> {
    const { to } = this.#parts.replica.state.history;
    if (snapshot.to > to) throw new QuorateError(failure('invalid_argument', `query to: the history ends at ${to}`));
    return (await this.fileWriter(snapshot.to, bounds))(snapshot);
  }

  /**
   * Returns a function that writes the file of a snapshot whose history ends at `end` or before.
   *
   * @throws QuorateError if another node has more of the history. A download that has begun could no longer say so.
   */
  async fileWriter(end: number, bounds: TokenBounds): Promise<(snapshot: FileOf) => AsyncIterable<Uint8Array>> {
    const { clusterId } = this.#parts;
    const { covered, gaps } = await this.report(bounds);
    const gapsBefore = (to: number) => gaps.filter(({ from }) => from < to);
    await this.#unlessHeld({ gaps: gapsBefore(end) });
    return ({ index, to }) =>
      writeHistoryFile({ clusterId, index, to }, this.#blocksIn(overlapsOf(covered, [{ from: 0, to }]), gapsBefore(to)));
  }

  /** The newest first, because the floor may rise meanwhile. */
  async *#blocksIn(stretches: readonly RecordStretch[], gaps: HistoryFileEnd['gaps']): AsyncGenerator<Block, HistoryFileEnd> {
    const floorNow = async () => (await promiseOf(this.#history.coverage())).floor;
    let floor = await floorNow();
    for (const { from, to: end } of stretches.toReversed())
      for (let to = end; to > Math.max(from, floor.position);) {
        const rest = { from, to };
        const block = await promiseOf(this.#history.read((context) => lastBlockIn(context, rest)));
        if (block === undefined) {
          floor = await floorNow();
          if (floor.position < to) throw new QuorateError(failure('unavailable', 'a block of the history is damaged; try again'));
          return { floor: { ...floor, position: to }, gaps };
        }
        to = block.from;
        yield block;
      }
    return { floor, gaps };
  }

  async checkLeaving(member: NodeId): Promise<void> {
    const { replica, nameOf } = this.#parts;
    const { voters, learners } = replica.raft.configuration;
    const others = voters.filter((voter) => voter !== member);
    // A learner takes the place of the only voter.
    const staying = others.length > 0 ? others : learners;
    const voter = await promiseOf(this.#history.dependentOn(replica.id, member, staying));
    if (voter === undefined) return;
    const detail = `${nameOf(voter) ?? voter} has yet to copy a part of the history that ${nameOf(member) ?? member} has`;
    throw new QuorateError(failure('wrong_state', `${detail}; wait until \`quorate history status\` shows no gap, or add --force`));
  }

  async #inTurn<T>(routine: Routine<T>, { by, signal }: TokenBounds): Promise<T> {
    const { version } = this.#parts.replica.state;
    if (version < versionWith.history) throw new QuorateError(upgradeNeeded('the history', versionWith.history, version));
    try {
      return await this.#turns.run(by, () => (signal?.aborted === true ? Promise.reject(new Error('it was aborted')) : promiseOf(routine)));
    } catch (cause) {
      if (cause instanceof QuorateError) throw cause;
      throw new QuorateError(failure('unavailable', `a read of the history has failed (${String(cause)}); ask another node`), { cause });
    }
  }

  /** Passes on an outcome, unless another member could give a better one. */
  async #unlessHeld<T extends Pick<ReadOutcome, 'gaps'>>(outcome: T): Promise<T> {
    const holder = outcome.gaps.length === 0 ? undefined : await promiseOf(this.#history.holderOf(outcome.gaps));
    if (holder === undefined) return outcome;
    const detail = `this node has yet to copy that part of the history; ask ${this.#parts.nameOf(holder) ?? holder}, or try again`;
    throw new QuorateError(failure('unavailable', detail));
  }
}

/** Each read keeps one of Node's threads for files busy, which the log needs too. */
const maxRunningReads = 4;
const maxWaitingReads = 256;

/** Lets the reads of the history run a few at a time, in their order. */
export class ReadLimiter {
  #running = 0;
  readonly #waiting: { readonly by: string | undefined; readonly begin: () => void }[] = [];

  /** @throws QuorateError if too many wait, or half as many of the token `by`. */
  async run<T>(by: string | undefined, read: () => Promise<T>): Promise<T> {
    if (this.#running < maxRunningReads) this.#running++;
    else await this.#wait(by);
    try {
      return await read();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next.begin();
    }
  }

  #wait(by: string | undefined): Promise<void> {
    const own = by === undefined ? 0 : this.#waiting.filter((each) => each.by === by).length;
    if (this.#waiting.length >= maxWaitingReads || own >= maxWaitingReads / 2)
      throw new QuorateError(
        failure(
          'overloaded',
          `too many reads of the history wait at this node; the limit is ${maxWaitingReads}, and half for one token; retry`,
        ),
      );
    return new Promise((begin) => void this.#waiting.push({ by, begin }));
  }
}
