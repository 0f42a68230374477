import { type Failure, failure, QuorateError } from '../../core/errors.ts';
import { type TaskId, taskId } from '../../core/ids.ts';
import { LinkedList } from '../../core/linked-list.ts';
import type { Logger } from '../../core/logger.ts';
import type { Timers } from '../../core/time.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { StreamShares } from '../../intake/stream-limits.ts';
import type { NodeService } from '../../node/service.ts';
import { isTerminal } from '../../tasks/task.ts';
import type { FieldReader } from '../../wire/reader.ts';
import { failureReply, type StreamReply } from '../../wire/stream.ts';
import type { Caller } from '../callers.ts';
import { type TaskReader, taskRecord } from '../task-record.ts';
import type { ReplyQueue } from './reply-queue.ts';
import { checkCell, checkRequest, failureOf } from './requests.ts';

/** Time between two checks that this node still follows the log, and that the client may still read. */
const recheckMs = 5000;
/** So many characters of a record take as long as another request. */
const recordSize = 2048;
const noRoom = failure('overloaded', 'too many waits for results at this node; use another node or retry later');
const aborted = failure('aborted', 'the request was aborted');

interface ResultParts {
  readonly node: TaskReader & Pick<NodeService, 'atReadPoint' | 'watchTask' | 'cells'>;
  readonly caller: Caller;
  readonly replies: ReplyQueue;
  readonly room: Pick<StreamShares, 'results' | 'turns'>;
  readonly timers: Timers;
  readonly logger: Logger;
}

interface Wait {
  readonly id: number;
  readonly task: TaskId;
  /** Stops watching the task, or takes the wait out of its queue. */
  leave: (() => void) | undefined;
}

/**
 * The `result` requests of one stream (docs/decisions/0082-results-over-the-stream.md). The waits of a turn share one
 * linearizable read. From then on the node's state is at least as new as the request, so an end needs no second read.
 */
export class ResultWaits {
  readonly #parts: ResultParts;
  readonly #waits = new TransientMap<number, Wait>();
  /** The waits for the next read; undefined if no read is planned. */
  #unread: Wait[] | undefined;
  /** Waits whose records are to be sent. The disk is slow, so the tasks in the state have a queue of their own. */
  readonly #ended = { state: new LinkedList<Wait>(), history: new LinkedList<Wait>() };
  #cancelRecheck: (() => void) | undefined;

  constructor(parts: ResultParts) {
    this.#parts = parts;
  }

  has(id: number): boolean {
    return this.#waits.has(id);
  }

  add(id: number, fields: FieldReader): void {
    const { node, caller, replies, room, timers, logger } = this.#parts;
    const task = fields.name(taskId);
    try {
      checkRequest('result', fields, caller);
      if (task === undefined || !replies.isOpen) return;
      checkCell(task, node.cells);
      if (!room.results.take(0)) throw new QuorateError(noRoom);
      const wait = { id, task, leave: undefined };
      this.#waits.set(id, wait);
      this.#planRead().push(wait);
      this.#cancelRecheck ??= timers.after(recheckMs, this.#recheck);
    } catch (error) {
      replies.send(failureReply(id, failureOf(error, logger)));
    } finally {
      fields.close();
    }
  }

  cancel(id: number): void {
    const wait = this.#waits.get(id);
    if (wait !== undefined) this.#fail(wait, aborted);
  }

  close(): void {
    this.#cancelRecheck?.();
    this.#failAll(aborted);
  }

  readonly #recheck = (): void => {
    this.#cancelRecheck = undefined;
    if (this.#waits.size === 0) return;
    this.#cancelRecheck = this.#parts.timers.after(recheckMs, this.#recheck);
    this.#planRead();
  };

  #planRead(): Wait[] {
    if (this.#unread === undefined) this.#parts.timers.defer(this.#read);
    return (this.#unread ??= []);
  }

  /** If the read fails, all waits do: their tasks may end without this node's knowledge. */
  readonly #read = (): void => {
    const { node, caller } = this.#parts;
    const waits = this.#unread ?? [];
    this.#unread = undefined;
    node.atReadPoint('linearizable', (point) => {
      const refused = point.ok ? caller.refusalOf('read') : point.failure;
      if (refused !== undefined) this.#failAll(refused);
      for (const wait of waits) if (this.#isOpen(wait)) this.#look(wait);
    });
  };

  #look(wait: Wait): void {
    const task = this.#parts.node.state().tasks.get(wait.task);
    if (task !== undefined && !isTerminal(task.state)) return this.#watch(wait);
    wait.leave?.();
    const queue = task === undefined ? this.#ended.history : this.#ended.state;
    const link = queue.add(wait);
    wait.leave = () => void (link !== queue.first && queue.delete(link));
    if (link === queue.first) this.#parts.timers.defer(() => void this.#sendAll(queue));
    return undefined;
  }

  #watch(wait: Wait): void {
    try {
      wait.leave ??= this.#parts.node.watchTask(wait.task, (isCutOff) => (isCutOff ? void this.#planRead() : this.#look(wait)));
    } catch (error) {
      this.#fail(wait, failureOf(error, this.#parts.logger));
    }
  }

  /** Builds one record at a time, and only as fast as the client reads. A wait stays first in its queue until then. */
  async #sendAll(queue: LinkedList<Wait>): Promise<void> {
    for (let link = queue.first; link !== undefined; link = queue.first) {
      const wait = link.item;
      await new Promise<void>((resolve) => this.#takeTurn(resolve));
      if (this.#isOpen(wait)) await this.#send(wait);
      queue.delete(link);
    }
  }

  #takeTurn(go: () => void): void {
    if (this.#parts.room.turns.take(() => this.#takeTurn(go))) go();
  }

  async #send(wait: Wait): Promise<void> {
    const { node, caller, replies, room, logger } = this.#parts;
    try {
      const text = JSON.stringify(await taskRecord(node, wait.task, { by: caller.id }));
      room.turns.charge(text.length / recordSize);
      if (this.#isOpen(wait)) await replies.inTurn(wait.id, () => [null, text.length], text.length);
      // The token may have been revoked while the request waited.
      const refused = caller.refusalOf('read');
      if (refused === undefined) this.#end(wait, [wait.id, 0, text]);
      else this.#fail(wait, refused);
    } catch (error) {
      this.#fail(wait, failureOf(error, logger));
    }
  }

  #isOpen(wait: Wait): boolean {
    return this.#waits.get(wait.id) === wait;
  }

  #failAll(why: Failure): void {
    for (const wait of this.#waits.values()) this.#fail(wait, why);
  }

  #fail(wait: Wait, why: Failure): void {
    this.#end(wait, failureReply(wait.id, why));
  }

  #end(wait: Wait, reply: StreamReply): void {
    if (!this.#isOpen(wait)) return;
    const { replies, room } = this.#parts;
    this.#waits.delete(wait.id);
    wait.leave?.();
    room.results.free(0);
    replies.giveUp(wait.id);
    replies.send(reply);
  }
}
