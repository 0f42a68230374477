import { mkdtempDisposableSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { DetachedWorker, presentArguments } from '../../../daemon/machine/workers.ts';

describe("daemon: the arguments in a worker's stored plan", () => {
  for (const [stored, present] of [
    ['agent run --id worker --ttl 5s', 'agent run --id worker --ttl 5s'],
    ['agent run --ttl-ms 5000 -- --ttl-ms worker', 'agent run --ttl 5000 -- --ttl-ms worker'],
    ['worker --id run --ttl-ms=5s', 'agent run --id run --ttl=5s'],
    ['worker run --id a', 'agent run --id a'],
    ['--context worker worker -o json --timeout=5s start --id a', '--context worker agent run -o json --timeout=5s --id a'],
    ['--context worker agent run --detach', '--context worker agent run --detach'],
  ] as const)
    it(`${stored} become ${present}`, () => {
      expect(presentArguments(stored.split(' ')).join(' ')).to.equal(present);
    });

  it('get their present names when the plan is read', async () => {
    using home = mkdtempDisposableSync(join(tmpdir(), 'quorate-plan-'));
    const worker = new DetachedWorker('a', { HOME: home.path });
    const folder = dirname(worker.process.log);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'plan.json'), JSON.stringify({ args: ['worker', '--ttl-ms', '5s'], folder, env: {} }));

    expect((await worker.plan())?.args).to.deep.equal(['agent', 'run', '--ttl', '5s']);
  });
});
