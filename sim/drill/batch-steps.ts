import { taskId } from '../../src/core/ids.ts';
import type { SingleCommand } from '../../src/state/commands.ts';
import { batchOfCalls, joinedCalls } from '../../src/state/joining.ts';
import type { Bench } from './bench.ts';
import { senderOf } from './record-steps.ts';
import { drawTask } from './work-steps.ts';

/** Sends submissions or reports as a client joins them. Some are rejected, and some batches come twice. */
export function sendBatches(bench: Bench, rarity: number): void {
  const { idempotencyKey: key } = senderOf(bench);
  const commands = bench.oneIn(2) ? drawSubmissions(bench, rarity) : drawReports(bench);
  const calls = commands.map((command, at) => ({ command, idempotencyKey: key && `${key}/${at}` }));
  for (const group of joinedCalls(calls).filter(({ length }) => length > 1)) {
    const sender = { ...senderOf(bench), idempotencyKey: undefined };
    for (let copies = bench.oneIn(4) ? 2 : 1; copies > 0; copies--) bench.send(batchOfCalls(group), sender);
  }
}

/** Most are alike, so that they make runs. */
function drawSubmissions(bench: Bench, rarity: number): readonly SingleCommand[] {
  const usual = drawTask(bench, taskId('usual'), 2 * rarity);
  return Array.from({ length: 2 + bench.below(4) }, (_, at) => {
    const task = bench.maybe(8, bench.one(bench.state.tasks)?.id) ?? taskId(`job-${bench.state.index}-${at}`);
    return bench.oneIn(4) ? drawTask(bench, task, rarity) : { ...usual, task, digest: task };
  });
}

function drawReports(bench: Bench): readonly SingleCommand[] {
  const report = bench.oneIn(4) ? ({ op: 'ReleaseTask' } as const) : ({ op: 'CompleteTask', result: '"done"' } as const);
  return [...bench.state.tasks.held()]
    .filter(() => !bench.oneIn(4))
    .map(({ id, fence }) => ({ ...report, task: id, fence: fence - Number(bench.oneIn(6)), usage: bench.maybe(6, { usd: 0.25 }) }));
}
