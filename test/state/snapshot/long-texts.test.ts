import { expect } from 'chai';
import { readCommand } from '../../../src/state/commands.ts';
import { Flaw } from '../../../src/state/field.ts';
import { work, WorkLog } from '../../support/state/work-log.ts';

const escaped = (length: number): string => '\u0001'.repeat(length);

function expectRestored(log: WorkLog): void {
  const hash = log.state.hash();
  log.restore();
  expect(log.state.hash()).to.equal(hash);
}

describe('a snapshot with JSON text that is longer than the log allows @slow', () => {
  it('restores a task to whose options a schedule has added a key', () => {
    const log = new WorkLog();
    const after = Array.from({ length: 256 }, (_, k) => `${k}`.padEnd(128, 'a'));
    for (const id of after) log.submit(id);
    const labels = Object.fromEntries(Array.from({ length: 16 }, (_, k) => [k.toString(16) + escaped(63), escaped(256)]));
    const { options, ...fields } = work('t', { after, labels });
    const title = escaped(Math.floor((64 * 1024 - JSON.stringify({ ...options, title: '' }).length) / 6));
    const tasks = [{ ...fields, options: { title, labels, after: options?.after } }];
    log.must({ op: 'PutSchedule', name: 's', cron: '* * * * *', tz: 'UTC', overlap: 'queue', missed: 'last', tasks, nextTs: 0 });
    log.must({ op: 'FireSchedule', schedule: 's', atTs: 0, dateTs: 0, nextTs: undefined });
    expect(log.state.tasks.size).to.equal(257);
    expectRestored(log);
  });

  it('restores rules whose numbers came in a shorter form', () => {
    const log = new WorkLog();
    const to = Array.from({ length: 16 }, () => ({ queue: 'default', weight: 1000 }));
    const textOf = (length: number): string => {
      const when = { a: escaped(256), b: escaped(256), c: 'x'.repeat(length) };
      return JSON.stringify(Array.from({ length: 256 }, (_, k) => ({ id: `r${k}`, when, to }))).replaceAll(':1000', ':1e3');
    };
    const command = readCommand([44, textOf(Math.floor((1_000_000 - textOf(0).length) / 256)), null], 0);
    if (command instanceof Flaw) throw new Error(command.detail);
    log.must(command);
    expectRestored(log);
  });
});
