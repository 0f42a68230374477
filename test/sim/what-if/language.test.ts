import { expect } from 'chai';
import { EventQueue } from '../../../sim/event-queue.ts';
import { ScenarioError } from '../../../sim/plan/line-reader.ts';
import { formatPlan, parsePlan } from '../../../sim/plan/plan-text.ts';
import { spreadOf, upperMean } from '../../../sim/what-if/figures.ts';
import { VirtualNetwork } from '../../../sim/world/network.ts';
import { SeededRandom } from '../../../src/core/random.ts';
import { run } from '../../support/processes/run.ts';

describe('simulator: scenarios of users', () => {
  it('reads names, timeouts, links and expectations, and writes them back', () => {
    const plan = parsePlan(
      'names a b c\nexpect leader b\nseconds 15\ntimeouts 50ms 0.3s\nlink a c 5ms\nlink n3 a 40ms\nat 1s cut a > b\nexpect not writable c within 3s after 10s',
    );

    expect(plan).to.deep.include({
      nodes: 3,
      timeouts: { heartbeatMs: 50, electionTimeoutMs: 300 },
      links: [{ between: [2, 0], delayUs: 40_000 }],
      expectations: [
        { what: 'leader', isNegated: false, who: [1], afterMs: 15_000, withinMs: 0 },
        { what: 'writable', isNegated: true, who: [2], afterMs: 10_000, withinMs: 3000 },
      ],
    });
    expect(formatPlan(plan)).to.contain('cut a > b');
    expect(parsePlan(formatPlan(plan))).to.deep.equal(plan);
    expect(formatPlan({ ...plan, faultyMs: 500 })).not.to.contain('cut');
  });

  it('repeats a step until the end, also if `seconds` follows it', () => {
    expect(parsePlan('every 15s kill n1\nseconds 60').steps.map(({ atMs }) => atMs)).to.deep.equal([15_000, 30_000, 45_000]);
  });

  it('says what is wrong with such a line', () => {
    for (const [text, message] of [
      ['names a a', "a can't name this node"],
      ['names n2 n1', "n2 can't name this node"],
      ['names a b c\nnodes 2', '3 names for 2 nodes'],
      ['timeouts heartbeat 100ms election 300ms', 'from 5 heartbeats (500 ms)'],
      ['link n1 n1 4ms', 'two different nodes'],
      ['link n1 n9 4ms', 'there is no n9'],
      ['expect leader n9', 'there is no n9'],
      ['expect leader paris', 'unexpected paris'],
      ['expect not writable others', 'others is no node'],
      ['expect not leader it', 'it is no node'],
      ['expect not writable within 0s after 1s', 'a write takes time'],
      ['at 30s for 5s crash all\nexpect writable', 'a step begins at 30s, and the scenario ends at 20s'],
      ['seconds 86400\nevery 0.01s kill n1', 'line 2: more than 100000 steps'],
      ['nodes 2.5', 'not a whole number'],
      ['expect peace', 'expected writable, leader or voters'],
      ['seconds 12\nexpect writable within 3s after 10s', 'line 2: it ends at 13s'],
    ] as const)
      expect(() => parsePlan(text), text).to.throw(ScenarioError, message);
  });

  it('delivers all frames over TCP in order, after the delay of their link or later', () => {
    const queue = new EventQueue();
    const arrived: (readonly [number, number])[] = [];
    const network = new VirtualNetwork(2, queue, new SeededRandom(1), (_from, _to, [i = 0]) => arrived.push([i, queue.nowUs - i * 20_000]));
    network.faults = parsePlan('network delay 1..2ms loss 5% tcp').network;
    network.setDelay({ between: [1, 0], delayUs: 40_000 });

    for (let i = 0; i < 200; i++) queue.after(i * 20_000, () => network.send(0, 1, Uint8Array.of(i)));
    while (queue.step(Infinity));

    expect(arrived.map(([i]) => i)).to.deep.equal(Array.from({ length: 200 }, (_, i) => i));
    expect(Math.min(...arrived.map(([, us]) => us))).to.equal(40_000);
    expect(arrived.map(([, us]) => us)).to.include(40_000 + 20_000 + 100_000);
  });
});

describe('simulator: figures of what-if', () => {
  it('gives a 99th percentile from a hundred samples on', () => {
    const values = Array.from({ length: 100 }, (_, i) => 100 - i);

    expect(spreadOf(values)).to.deep.equal({ samples: 100, median: 50, p99: 99, worst: 100 });
    expect(spreadOf(values.slice(1)).p99).to.equal(null);
  });

  it('has the upper limits of the Poisson distribution', () => {
    for (const [count, limit] of [
      [0, 2.996],
      [1, 4.744],
      [10, 16.962],
    ] as const)
      expect(upperMean(count)).to.be.closeTo(limit, limit / 100);
  });

  for (const [flags, why] of [
    [['--election', '300ms'], 'from 5 heartbeats'],
    [['--loss', '1'], 'such as 1%'],
    [['--lose-agent', 'a'], '--lose-agent has no effect'],
    [['kill-leader', '--calm', '1m'], '--calm has no effect on a scenario'],
    [['./no-such-file'], "can't be read"],
  ] as const) {
    it(`rejects ${flags.join(' ')}`, async () => {
      const { code, err } = await run('sim', 'what-if', ...flags);

      expect(code).to.equal(2);
      expect(err).to.contain(why);
    });
  }
});
