import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from 'quorate/testing';
import { startPlanner } from './planner.ts';
import { investigate, readLogs, rollBack } from './tasks.ts';

for (const [choice, expected] of [
  ['approve', ['search']],
  ['reject', []],
] as const)
  test(`the members ${choice} the rollback, whatever fails meanwhile`, () =>
    simulate({ nodes: 4, seeds: 10 }, async ({ client, worker, program, ballots }) => {
      const rollbacks = new Map<string, string>();
      program('planner', startPlanner);
      worker({ capabilities: ['logs', 'deploy'] })
        .onTask(readLogs, ({ payload: { service } }) => ({ service, errors: service === 'search' ? 3 : 0 }))
        .onTask(rollBack, ({ id, payload }) => void rollbacks.set(id, payload.service));
      ballots(choice);

      const report = await client.task(investigate).run({ services: ['cart', 'search'] });

      assert.deepEqual(report, { culprit: 'search', outcome: choice });
      assert.deepEqual([...rollbacks.values()], expected);
    }));
