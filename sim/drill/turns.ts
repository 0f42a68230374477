import { defined } from '../../src/core/assert.ts';
import { taskId } from '../../src/core/ids.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import { SchedulerMemory } from '../../src/tasks/scheduler-memory.ts';
import { put } from '../clients/work/queue-operator.ts';
import { job, queues } from '../clients/work/tenants.ts';
import { hold } from '../violation.ts';
import type { StateDriver } from './state-driver.ts';
import { drawAgent } from './work-steps.ts';

const slots = 4;

/**
 * Queues with backlogs take turns by their weights, also after a pause (docs/guide/queues.md, "Which task is next"). In
 * any span in which two are open, their starts / weight differ by at most one start of each queue, the third included.
 */
export function drillTurns(driver: StateDriver): void {
  const { state } = driver;
  const lines = queues.slice(driver.below(2)).map((queue) => ({ queue, weight: 1 + driver.below(4) }));
  const pairs = lines.flatMap((a) => lines.filter((b) => b !== a).map((b) => ({ a, b, lead: 0 })));
  const most = lines.reduce((sum, { weight }) => sum + 1 / weight, 1e-9);
  const isOpen = (line: { readonly queue: string }): boolean => state.queues.of(line).pause === undefined;
  const registration = { ...drawAgent(driver, 1), queues: undefined, concurrency: slots };
  const { agent } = registration;
  const memory = new SchedulerMemory();
  driver.onAccepted = (_command, events) => memory.onApplied(events, state.queues);
  for (const { queue, weight } of lines) {
    put(driver, queue, { weight });
    for (let at = 0; at < slots; at++) driver.send(job(taskId(`${queue}-${at}`), { type: 'job-a', queue }));
  }
  for (let round = 0; round < 200; round++) {
    if (driver.oneIn(6)) put(driver, driver.pick(lines).queue, {}, driver.oneIn(3));
    if (driver.oneIn(6)) driver.send({ op: 'DeregisterAgent', agent });
    if (state.registry.size === 0) driver.send(registration);
    // No choice is applied, so the backlogs stay.
    const claim = { slots: 1 + driver.below(slots), types: undefined };
    const chosen = schedule(state, new Map([[agent, claim]]), state.ts, new Map(), slots, { memory });
    const due = lines.some(isOpen) ? claim.slots : 0;
    hold(chosen.length === due, 'queues-take-turns', () => `${chosen.length} tasks start instead of ${due}`);
    for (const { task } of chosen) {
      const { queue } = defined(state.tasks.get(task), 'the scheduler chooses tasks that exist');
      for (const pair of pairs) {
        const { a, b } = pair;
        const step = Number(queue === a.queue) / a.weight - Number(queue === b.queue) / b.weight;
        pair.lead = isOpen(a) && isOpen(b) ? Math.max(0, pair.lead + step) : 0;
        hold(pair.lead <= most, 'queues-take-turns', () => `${a.queue} is ${pair.lead * a.weight} starts ahead of ${b.queue}`);
      }
    }
  }
}
