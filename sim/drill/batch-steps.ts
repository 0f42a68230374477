import { taskId } from '../../src/core/ids.ts';
import type { SingleCommand } from '../../src/state/commands.ts';
import { batchOfCalls, joinedCalls } from '../../src/state/joining.ts';
import type { StateDriver } from './state-driver.ts';
import { senderOf } from './record-steps.ts';
import { drawTask } from './work-steps.ts';

/** Sends submissions or reports as a client joins them. Some are rejected, and some batches come twice. */
export function sendBatches(driver: StateDriver, rarity: number): void {
  const { idempotencyKey: key } = senderOf(driver);
  const commands = driver.oneIn(2) ? drawSubmissions(driver, rarity) : drawReports(driver);
  const calls = commands.map((command, at) => ({ command, idempotencyKey: key && `${key}/${at}` }));
  for (const group of joinedCalls(calls).filter(({ length }) => length > 1)) {
    const sender = { ...senderOf(driver), idempotencyKey: undefined };
    for (let copies = driver.oneIn(4) ? 2 : 1; copies > 0; copies--) driver.send(batchOfCalls(group), sender);
  }
}

/** Most are alike, so that they make runs. */
function drawSubmissions(driver: StateDriver, rarity: number): readonly SingleCommand[] {
  const usual = drawTask(driver, taskId('usual'), 2 * rarity);
  return Array.from({ length: 2 + driver.below(4) }, (_, at) => {
    const task = driver.maybe(8, driver.one(driver.state.tasks)?.id) ?? taskId(`job-${driver.state.index}-${at}`);
    return driver.oneIn(4) ? drawTask(driver, task, rarity) : { ...usual, task, digest: task };
  });
}

function drawReports(driver: StateDriver): readonly SingleCommand[] {
  const report = driver.oneIn(4) ? ({ op: 'ReleaseTask' } as const) : ({ op: 'CompleteTask', result: '"done"' } as const);
  return [...driver.state.tasks.held()]
    .filter(() => !driver.oneIn(4))
    .map(({ id, fence }) => ({ ...report, task: id, fence: fence - Number(driver.oneIn(6)), usage: driver.maybe(6, { usd: 0.25 }) }));
}
