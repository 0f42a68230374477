import { cancellable } from '../../sim/clients/surroundings.ts';
import { EventQueue } from '../../sim/event-queue.ts';
import { HistoryDisk } from '../../sim/storage/history-disk.ts';
import { tinyHistoryLimits } from '../../sim/world/node-process.ts';
import { type NodeId, nodeId, taskId } from '../../src/core/ids.ts';
import { silentLogger } from '../../src/core/logger.ts';
import { TaskHistory } from '../../src/history/history.ts';
import type { HistoryLimits } from '../../src/history/limits.ts';
import type { EndScan } from '../../src/history/queries.ts';
import { lookUp, scanEnds } from '../../src/history/reads.ts';
import type { HistoryEngine } from '../../src/storage/history-engine.ts';
import { type Routine, runRoutine } from '../../src/storage/routine.ts';
import { Log, submission } from '../support/state/log.ts';

/** Histories on virtual disks that all follow one log. */
export class Archive {
  readonly log = new Log();
  readonly queue = new EventQueue();
  readonly running = new Map<NodeId, TaskHistory>();
  #tasks = 0;

  /** Ends so many tasks, a second apart by the log's time. Returns their ids. */
  end(count: number, queue?: string): string[] {
    const ids = Array.from({ length: count }, () => taskId(`t${this.#tasks++}`));
    for (const task of ids) {
      this.log.later(1000);
      this.log.must(submission({ task, queue, payload: `"payload of ${task}"` }));
      this.log.must({ op: 'CancelTask', task });
    }
    this.deliver();
    return ids;
  }

  deliver(): void {
    const records = this.log.kept.splice(0);
    for (const history of this.running.values()) history.take(records);
  }

  pass(ms = 2000): void {
    for (let left = ms; left > 0; left -= 50) {
      for (const history of this.running.values()) history.tick();
      const untilUs = this.queue.nowUs + 50_000;
      this.queue.after(50_000, () => {});
      while (this.queue.step(untilUs));
    }
  }

  finish<T>(routine: Routine<T>): T {
    const values: T[] = [];
    runRoutine(routine, (outcome) => {
      if (!('value' in outcome)) throw outcome.error;
      values.push(outcome.value);
    });
    while (values.length === 0) this.pass(50);
    return values[0] as T;
  }
}

/** One process of a node. A later one with its name ends it. */
export class Keeper {
  readonly history: TaskHistory;
  readonly space = { freeBytes: Infinity, neededBytes: 1000, isShort: false };
  readonly disk: HistoryDisk;
  readonly engine: HistoryEngine;
  /** Calls that have read a block. */
  gets = 0;
  readonly #archive: Archive;

  constructor(
    archive: Archive,
    name = 'n1',
    { disk = new HistoryDisk(), clusterId = 'c', ...limits }: Partial<HistoryLimits & { disk: HistoryDisk; clusterId: string }> = {},
  ) {
    const { queue, log, running } = archive;
    const id = nodeId(name);
    const soon = (job: () => void, ms = 0): void => queue.after(1 + Math.round(1000 * ms), () => running.get(id) === this.history && job());
    this.#archive = archive;
    this.disk = disk;
    this.engine = disk.openedBy({ soon, later: soon });
    const get: HistoryEngine['get'] = (keys, done) => {
      this.gets++;
      this.engine.get(keys, done);
    };
    this.history = new TaskHistory({
      clusterId,
      formerIds: [],
      clusterTag: 1,
      limits: { ...tinyHistoryLimits, ...limits },
      engine: { ...this.engine, get },
      state: () => log.state,
      logTs: () => log.ts,
      isSound: () => true,
      space: () => this.space,
      heard: () => [...running.keys()].filter((other) => other !== id),
      send: (to, frame) => soon(() => running.get(to)?.onFrame(id, frame)),
      clock: { monotonicMs: () => queue.nowUs / 1000 },
      timers: { defer: soon, after: (ms, job) => cancellable(job, (later) => soon(later, ms)) },
      logger: silentLogger,
    });
    running.set(id, this.history);
  }

  /** The ids of the ends, oldest first. Those that were retried have a star. */
  list(scan: Partial<EndScan> = {}) {
    const ids: string[] = [];
    const whole = { order: 'oldest', full: false, maxExamined: Infinity, ...scan } as const;
    const take = ({ id }: { readonly id: string }, sequel: string | undefined): 'next' => {
      ids.push(sequel === 'retried' ? `${id}*` : id);
      return 'next';
    };
    return { ids, ...this.#archive.finish(this.history.read((context) => scanEnds(context, whole, take))) };
  }

  has(key: string): boolean {
    let isFound = false;
    const take = (): 'stop' => {
      isFound = true;
      return 'stop';
    };
    this.#archive.finish(this.history.read((context) => lookUp(context, { key, order: 'newest', full: true }, take)));
    return isFound;
  }

  hasOnDisk(id: string): boolean {
    return Buffer.concat(this.disk.contents).includes(`"payload of ${id}"`);
  }
}
