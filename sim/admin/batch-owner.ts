import { readRows } from '../../src/api/batches/read-rows.ts';
import { taskId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import type { Assembly } from '../../src/node/assembly.ts';
import { revivalOf } from '../../src/state/revival.ts';
import { ClusterState } from '../../src/state/state.ts';
import { promiseOf } from '../../src/storage/routine.ts';
import type { StoredBatch } from '../../src/tasks/batches.ts';
import { job } from '../clients/work/tenants.ts';
import { rowsLike } from '../drill/rows.ts';
import { RowChecker } from '../invariants/tables/row-checker.ts';
import { hold, refusalOf } from '../violation.ts';
import type { Machine } from '../world/machine.ts';
import { streams } from '../world/streams.ts';
import type { World } from '../world/world.ts';
import { servingNode } from './history-checker.ts';
import { beginAdminJob, pause } from './jobs.ts';

const stepMs = 150;
const queue = 'rows';
/** No agent can do the rows, so they expire. Their queue keeps none, so they are soon only in the history. */
const model = job(taskId('sheet'), { type: 'row', queue, requires: ['sheets'], deadlineMs: 200 });

/** Submits, reads and retries the rows of one batch at several nodes at once. */
export class BatchOwner {
  readonly #world: World;
  readonly #random: Random;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.stream(streams.batchOwner);
    const checker = new RowChecker(model.task);
    world.observer.add({
      name: 'batches-equal-their-rows',
      onCommand({ replica: { state } }, { command: { command }, effects, isFirst }) {
        if (isFirst && state instanceof ClusterState) checker.take(effects, command.op === 'ReviveRows', state);
      },
    });
  }

  begin(machines: readonly Machine[], forMs: number): void {
    const world = this.#world;
    const untilUs = world.queue.nowUs + 1000 * forMs;
    world.trace.event('batch', machines[0]?.index ?? 0);
    beginAdminJob(world, async () => {
      for (; world.queue.nowUs < untilUs && !world.isHealed; await pause(world, stepMs))
        for (const node of machines.flatMap(servingNode))
          this.#act(node)
            .catch(refusalOf)
            .catch((error: unknown) => world.queue.fail(error));
    });
  }

  /** It uses its node's state, however stale that is. */
  async #act(node: Assembly): Promise<unknown> {
    const { service } = node;
    const { queues, batches } = service.state();
    const batch = batches.get(model.task);
    const draw = this.#random.below(10);
    if (!queues.has(queue))
      return await service.submit({ op: 'PutQueue', queue, patch: '{"keepMs":0}', paused: undefined, reason: undefined, who: undefined });
    if (batch === undefined || draw < 3)
      return await service.submit(rowsLike(model, batch?.submitted ?? 0, 1 + (draw % 3), batch?.closings));
    if (draw === 3) return await service.submit({ op: 'SteerBatch', batch: model.task, change: 'close' });
    return await this.#retry(node, batch);
  }

  async #retry({ service, history, replica }: Assembly, batch: StoredBatch): Promise<unknown> {
    const after = this.#random.below(batch.submitted);
    const { rows, last, gaps } = await readRows(service, batch, { after, limit: 2 });
    if (gaps.length > 0 || (await promiseOf(history.coverage())).floor.position > 0) return undefined;
    hold(rows.size === last - after, 'rows-are-found', () => `${replica.id} has no gap, but lacks one of the rows ${after + 1} to ${last}`);
    const failed = [...rows.values()].flatMap(({ task, isArchived }) => (isArchived ? revivalOf(task, 'expired') : []));
    return await service.submit({ op: 'ReviveRows', batch: model.task, revivals: batch.revivals, rows: failed });
  }
}
