import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Plan } from '../../../daemon/plan/forecast.ts';
import { run } from '../../support/processes/run.ts';
import { fakeNode } from './fake-node.ts';

/** Scrapes of a leader with a = 2 ms and c = 50 µs, which takes each load for a minute. */
function history(loads: readonly number[], fixed: Readonly<Record<string, number>> = {}): Record<string, number>[] {
  const sum = { commands: 0, seconds: 0, quick: 0 };
  return [0, ...loads].map((load, minute) => {
    sum.commands += 60 * load;
    sum.seconds += (60 * load * 0.002) / (1 - 50e-6 * load);
    sum.quick += load < 8000 ? 60 * load : 0;
    return {
      start_time_seconds: 1e9,
      uptime_seconds: 60 * minute,
      raft_is_leader: 1,
      raft_term: 1,
      raft_proposals_applied_total: sum.commands,
      'write_duration_seconds_bucket{le="0.01"}': sum.quick,
      'write_duration_seconds_bucket{le="0.05"}': sum.commands,
      'write_duration_seconds_bucket{le="+Inf"}': sum.commands,
      write_duration_seconds_sum: sum.seconds,
      write_duration_seconds_count: sum.commands,
      storage_fsync_duration_seconds_sum: 30 * minute,
      storage_fsync_duration_seconds_count: 30_000 * minute,
      peer_bytes_sent_total: 1000 * sum.commands,
      state_bytes: 1e8,
      state_limit_bytes: 1e9,
      ...fixed,
    };
  });
}

const textOf = (scrapes: readonly Record<string, number>[]): string =>
  scrapes.flatMap((scrape) => Object.entries(scrape).map(([name, value]) => `quorate_${name} ${value}\n`)).join('');

describe('daemon: plan', () => {
  let folder = '';
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-plan-'));
  });
  after(() => rmSync(folder, { recursive: true }));

  function fileOf(text: string): string {
    writeFileSync(join(folder, 'figures'), text);
    return join(folder, 'figures');
  }
  const planOf = async (text: string, ...flags: string[]) =>
    JSON.parse((await run('plan', '--from', fileOf(text), '-o', 'json', ...flags)).out) as Plan;
  const busy = [100, 2000, 5000, 10_000];

  it('takes no end from the flushes of an idle cluster', async () => {
    const idle = textOf(history([0, 0], { storage_fsync_duration_seconds_sum: 0 }));

    expect((await planOf(idle)).first).to.equal(null);
    expect((await planOf(idle, '--load', '100')).first).to.equal(null);
  });

  it('finds a and c, and when the event loop is full', async () => {
    const { model, first, advice } = await planOf(textOf(history(busy)), '--growth', '10%/week');

    expect([model?.aMs, model?.cMs, model?.error].map((value) => value?.toFixed(4))).to.deep.equal(['2.0000', '0.0500', '0.0000']);
    expect(first?.resource).to.equal('event loop');
    expect(first?.weeks).to.be.closeTo(Math.log(1.6) / Math.log(1.1), 0.01);
    expect(advice.join()).to.match(/newer Node.*more nodes.*learners.*cells/);
  });

  it("prints the model's error for the rows of a benchmark", async () => {
    const measured = { 1: 982, 64: 26_764, 256: 38_048, 1024: 55_945 };
    const rows = Object.entries(measured).map(([outstanding, opsPerSecond]) => ({ outstanding: Number(outstanding), opsPerSecond }));

    const { out } = await run('plan', '--from', fileOf(rows.map((row) => JSON.stringify(row)).join('\n')));

    expect(out).to.contain('a = 1.07 ms and c = 18.8 µs').and.to.contain('error (residual): 10 %, at most 14 %');
  });

  it('does not extrapolate beyond twice the highest load', async () => {
    const { model, first, resources } = await planOf(textOf(history([100, 2000, 7000])));

    expect(model?.cMs).to.be.closeTo(0.05, 1e-6);
    expect(first).to.equal(null);
    expect(resources[0]).to.include({ resource: 'event loop', factor: null, weeks: null, isBeyond: true });
  });

  it('has no model for one steady load, and says so', async () => {
    const { out } = await run('plan', '--from', fileOf(textOf(history([9000, 10_000, 11_000]))));

    expect(out).to.contain('Model: not known, because the load has varied by less').and.to.contain('First to end: not known');
  });

  for (const [resource, factor, fixed, flags] of [
    ['memory', 1.25, { state_bytes: 8e8 }, []],
    ['keys', 1.25, { keys_fill_ratio: 0.8 }, []],
    ['flushes', 1.2, {}, ['--flushes', '600']],
    ['bandwidth', 1.25, {}, ['--bandwidth', '100']],
    ['p99', 1, {}, ['--target-p99', '20ms']],
  ] as const)
    it(`finds that ${resource} ends first`, async () => {
      const { first } = await planOf(textOf(history(busy, fixed)), ...flags);

      expect([first?.resource, first?.factor?.toFixed(2)]).to.deep.equal([resource, factor.toFixed(2)]);
    });

  it('takes neither a restart nor a follower that catches up for load', async () => {
    const follower = history([900_000], { start_time_seconds: 2e9, raft_is_leader: 0 });

    expect(await planOf(textOf([...history(busy), ...follower]))).to.include({ load: 10_000, highestLoad: 10_000 });
  });

  it('reads the same from Prometheus, and sends it no token of the cluster', async () => {
    const scrapes = history(busy);
    const result = Object.keys(scrapes[0] ?? {}).map((series) => {
      const [name, le] = series.split(/\{le="|"\}/);
      return { metric: { __name__: `quorate_${name}`, instance: 'a', le }, values: scrapes.map((one, at) => [at, String(one[series])]) };
    });
    const prometheus = await fakeNode({ 'GET /api/v1/query_range': [200, { data: { result } }] });

    const { out } = await run('plan', '--prometheus', prometheus.at[1] ?? '', '--token', 'secret', '-o', 'json');
    prometheus.stop();

    expect(JSON.parse(out)).to.deep.equal(await planOf(textOf(scrapes)));
    expect(prometheus.bearers).to.deep.equal([undefined, undefined]);
  });

  it('refuses figures that it can not use, and says why', async () => {
    const whyOf = async (...flags: string[]) => Object.values(await run('plan', ...flags)).join();

    expect(await whyOf()).to.match(/^2,.*--prometheus URL/);
    expect(await whyOf('--from', fileOf('hello'))).to.match(/^2,.*has no figures/);
    expect(await whyOf('--from', fileOf(textOf(history([]))))).to.match(/^2,.*no two scrapes/);
    expect(await whyOf('--sample', '--growth', 'fast')).to.match(/^2,.*10%\/month/);
    expect(await whyOf('--prometheus', 'http://127.0.0.1:1')).to.match(/^4,.*can't be read/);
  });
});
