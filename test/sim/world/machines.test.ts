import { expect } from 'chai';
import { EventQueue } from '../../../sim/event-queue.ts';
import { drawPlan } from '../../../sim/plan/draw-plan.ts';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { Processor } from '../../../sim/world/processor.ts';

describe('simulator: the processor of a machine', () => {
  function idle(jobUs: number) {
    const queue = new EventQueue();
    const done: string[] = [];
    const note = (what: string) => (): void => void done.push(`${what} ${queue.nowUs}`);
    const runUntil = (us: number): void => {
      while (queue.step(us));
    };
    return { queue, processor: new Processor(queue, jobUs, () => {}), done, note, runUntil };
  }

  it('lets jobs wait in order for the time that earlier ones took', () => {
    const { processor, done, note, runUntil } = idle(10);

    processor.run(() => processor.spend(90));
    processor.after(5, note('a'));
    processor.after(6, note('b'));
    processor.after(500, note('c'));
    runUntil(1000);

    expect(done).to.deep.equal(['a 100', 'b 110', 'c 500']);
  });

  it('notes an arrival after the tick that already waits, unless the process is paused', () => {
    const { processor, done, note, runUntil } = idle(10);
    processor.every(20, () => 1000, note('tick'));
    processor.run(() => processor.spend(90));
    processor.after(50, note('frame'));
    runUntil(105);

    processor.notice(note('late'));
    processor.pause();
    processor.notice(note('paused'));
    processor.resume();
    runUntil(200);

    expect(done).to.deep.equal(['paused 100', 'frame 110', 'tick 120', 'late 120']);
  });

  it('ticks once after a pause, behind all that has arrived, and says how late', () => {
    const { queue, processor, done, note, runUntil } = idle(0);
    const tick = (lateUs: number): void => note(`late ${lateUs}`)();
    processor.every(20, () => 20, tick);

    processor.pause();
    processor.after(70, note('frame'));
    queue.after(100, () => processor.resume());
    runUntil(120);

    expect(done).to.deep.equal(['frame 100', 'late 80 100', 'late 0 120']);
  });

  it('runs nothing after its end', () => {
    const { processor, done, note, runUntil } = idle(10);
    processor.run(() => {});
    processor.run(note('waiting'));
    processor.after(50, note('later'));

    processor.end();
    runUntil(100);

    expect(done).to.deep.equal([]);
  });
});

describe('simulator: machines in plans', () => {
  it('draws votes, limits, work, copies and releases, each into some plans', () => {
    const plans = Array.from({ length: 100 }, (_, seed) => drawPlan(seed, 3 + 2 * (seed % 2), 20_000));

    const counts = [
      plans.filter(({ clients }) => clients.deciders > 0),
      plans.filter(({ limits }) => limits !== undefined),
      plans.filter(({ work }) => work !== undefined),
      plans.filter(({ steps }) => steps.some(({ action }) => action.kind === 'restore')),
      plans.filter(({ release }) => release !== undefined),
    ];

    for (const { length } of counts) expect(length).to.be.within(5, 35);
  });

  for (const [text, error] of [
    ['limits maxTask 3', 'unknown limit maxTask; there are maxTasks,'],
    ['limits maxTasks 0', '0 is not a number from 1 to'],
    ['work 5ms', 'with the unit us'],
    ['at 3s restore n1', 'expected from'],
    ['at 3s install 99 on n1', '99 is not a number from 9 to'],
    ['release 9\nstate 10', "release 9 doesn't know state version 10"],
    ['clients writers 1 readers 1 agents 1 deciders 0 people 1\nlimits maxTasks 2', 'leave out people or maxTasks'],
    ['clients people 1 rivals 1', 'leave out people, tenants and cells'],
    ['clients rivals 1\nlimits maxClaims 1', 'leave out maxSessions and maxClaims'],
  ] as const)
    it(`rejects ${JSON.stringify(text)}`, () => {
      expect(() => parsePlan(text)).to.throw(error);
    });
});
