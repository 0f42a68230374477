import { expect } from 'chai';
import { BareLeader } from '../../../sim/balance/bare-leader.ts';
import type { WorkFigures } from '../../../sim/what-if/work-figures.ts';
import type { TaskId } from '../../../src/core/ids.ts';
import type { Command } from '../../../src/state/commands.ts';
import { encodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { type Ended, runWith } from '../../support/processes/run.ts';

const chain = '0'.repeat(64);

/** A leader that writes its log as `audit export` does. */
class Logging extends BareLeader {
  readonly lines: string[] = [];

  override offer(command: Command): ReturnType<BareLeader['offer']> {
    const encoded = encodeSessionCommand({ session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command });
    const data = Buffer.from(encodeEntry(this.ts, [encoded])).toString('base64');
    this.lines.push(JSON.stringify({ index: this.state.index + 1, term: 1, kind: 'command', count: 1, data, chain }));
    return super.offer(command);
  }

  text(from = 0): string {
    return [JSON.stringify({ clusterId: 'c', after: { index: from, chain } }), ...this.lines.slice(from)].join('\n');
  }
}

/** A task each 200 ms, in turn to an agent that takes 100 ms and one that takes 300 ms. None has to wait. */
function fastAndSlow(): Logging {
  const log = new Logging();
  for (const name of ['fast', 'slow']) log.register(name);
  log.setQueue('default', { strategy: 'round-robin' });
  const due = new Map<TaskId, number>();
  for (let step = 0; step < 125; step++, log.ts += 100) {
    for (const [task, at] of due) if (at === step) log.complete(task);
    if (step % 2 === 0 && step < 120) log.submit();
    for (const { task, agent } of log.assign()) due.set(task, step + (agent === 'fast' ? 1 : 3));
  }
  return log;
}

/** An agent takes a task with a lease of a second, and never renews it. It answers after two seconds, or dies. */
function outlasted(isLate: boolean): Logging {
  const log = new Logging();
  const agent = log.register('first', { ttlMs: 30_000 });
  const task = log.submit({ leaseMs: 1000 });
  log.assign();
  const fence = log.state.tasks.get(task)?.fence ?? 0;
  log.ts += 1100;
  log.register('second');
  log.apply({ op: 'ExpireLeases', leases: [{ task, fence }] });
  log.assign();
  log.ts += 900;
  if (isLate) log.offer({ op: 'CompleteTask', task, fence, result: '1' });
  log.complete(task);
  log.ts += 28_000;
  log.apply({ op: 'AgentsDown', agents: [{ agent, generation: 1 }] });
  log.submit({ requires: ['none has this'] });
  return log;
}

const ask = (text: string, ...flags: string[]): Promise<Ended> =>
  runWith({ readStdin: () => Promise.resolve(text) }, 'sim', 'what-if', '-', ...flags);

async function columns(text: string, ...flags: string[]): Promise<Record<'recorded' | 'replayed' | 'whatIf', WorkFigures>> {
  const { out, err } = await ask(text, ...flags, '-o', 'json');
  expect(err).to.equal('');
  return JSON.parse(out);
}

describe('simulator: replay of a log', () => {
  it('repeats the record if nothing is changed', async () => {
    const { recorded, replayed } = await columns(fastAndSlow().text());

    expect(recorded).to.deep.include({ succeeded: 60, requeues: 0, attemptsByAgent: { fast: 30, slow: 30 } });
    expect(replayed).to.deep.equal(recorded);
  });

  it('refuses a log with steps, and names the task', async () => {
    const log = new Logging();
    log.register('shop', { capabilities: ['quorate.steps'] });
    const task = log.submit();
    log.assign();
    const fence = log.state.tasks.get(task)?.fence ?? 0;
    log.apply({ op: 'WaitTask', task, fence, usage: undefined, name: 'nap', kind: 'sleep', names: [], ms: 10 });

    const { out, err } = await ask(log.text());

    expect(out).to.equal('');
    expect(err).to.include(`task ${task} `).and.include('uses steps, waits or children');
  });

  it('lets another strategy find the faster agent', async () => {
    const { whatIf } = await columns(fastAndSlow().text(), '--strategy', 'load-aware');

    expect(whatIf).to.deep.include({ succeeded: 60, attemptsByAgent: { fast: 60 } });
    expect(whatIf.totalMs.worst).to.equal(100);
  });

  it('lets tasks pile up without an agent', async () => {
    const { whatIf } = await columns(fastAndSlow().text(), '--lose-agent', 'fast');

    // Each of 59 later tasks waits 100 ms longer than the one before.
    expect(whatIf.waitMs.worst).to.equal(5900);
    expect(whatIf.succeeded).to.equal(60);
  });

  it('requeues the task of an agent that dies, when its lease ends', async () => {
    const { whatIf } = await columns(fastAndSlow().text(), '--lose-agent', 'slow@300ms', '--lease', '1s');

    expect(whatIf).to.deep.include({ succeeded: 60, requeuesByReason: { lease_expired: 1 }, attemptsByAgent: { fast: 60, slow: 1 } });
  });

  it('accepts a late result under a longer lease', async () => {
    const { recorded, replayed, whatIf } = await columns(outlasted(true).text(), '--lease', '5s');

    expect([recorded, replayed, whatIf].map(({ requeues }) => requeues)).to.deep.equal([1, 1, 0]);
    expect(whatIf.attemptsByAgent).to.deep.equal({ first: 1 });
  });

  it('waits longer for a dead agent under a longer lease', async () => {
    const { recorded, replayed, whatIf } = await columns(outlasted(false).text(), '--lease', '5s');

    expect([recorded, replayed, whatIf].map(({ totalMs }) => totalMs.worst)).to.deep.equal([2000, 2000, 6400]);
  });

  it('guesses the agents of a log that begins after they registered', async () => {
    const { recorded, replayed } = await columns(fastAndSlow().text(2));

    expect(recorded.succeeded).to.equal(60);
    expect(replayed).to.deep.equal(recorded);
  });

  it('counts the tasks of a stretch', async () => {
    expect((await columns(fastAndSlow().text(), '--from', '4', '--to', '7')).recorded.tasks).to.equal(1);
  });

  for (const [flags, why] of [
    [['--strategy', 'best'], 'there is no strategy best'],
    [['--lose-agent', 'other'], 'the log has no agent other'],
    [['--rtt', '5ms'], '--rtt has no effect on a log'],
    [['--from', '9999'], 'no task was submitted'],
  ] as const) {
    it(`rejects ${flags.join(' ')}`, async () => {
      const { code, err } = await ask(outlasted(true).text(), ...flags);

      expect(code).to.equal(2);
      expect(err).to.contain(why);
    });
  }

  it('rejects a log with a gap', async () => {
    const log = outlasted(true);
    log.lines.splice(1, 1);

    expect((await ask(log.text())).err).to.contain('line 3: entry 3 does not follow entry 1');
  });
});
