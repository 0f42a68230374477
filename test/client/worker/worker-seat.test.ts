import { expect } from 'chai';
import { WorkerSeat } from '../../../src/client/worker/worker-seat.ts';

function seatAt() {
  const clock = { nowMs: 0, timers: new Map<() => void, number>() };
  const after = (ms: number, job: () => void) => (clock.timers.set(job, clock.nowMs + ms), () => void clock.timers.delete(job));
  const seat = new WorkerSeat({ now: () => clock.nowMs, after }, () => {});
  const told: boolean[] = [];
  seat.listeners.add(({ isHolder }) => told.push(isHolder));
  return { seat, clock, told };
}

const own = { holder: 'w', fence: 5, isHolder: true };
const others = { holder: 'other', fence: 4, isHolder: false };

describe("client: a worker's seat", () => {
  it('ends 80 % of the time to live after the last acknowledged heartbeat was sent', () => {
    const { seat, clock, told } = seatAt();
    clock.nowMs = 300;
    seat.hear(own, 100, 1000);

    expect([...clock.timers.values()]).to.deep.equal([900]);
    for (const job of clock.timers.keys()) job();
    expect(told).to.deep.equal([true, false]);
  });

  it('is lost for a process that was frozen, before its timers run, and a late answer does not bring it back', () => {
    const { seat, clock, told } = seatAt();
    seat.hear(own, 0, 1000);
    clock.nowMs = 5000;

    expect(seat.current?.isHolder).to.equal(false);
    seat.hear(own, 400, 1000);
    expect(told).to.deep.equal([true, false]);
  });

  it('is inherited for the rest of the time that the last heartbeat as a backup has given', () => {
    const { seat, clock, told } = seatAt();
    seat.hear(others, 100, 1000);
    clock.nowMs = 700;

    seat.inherit({ generation: 3, seat: own }, 3);

    expect([told, [...clock.timers.values()]]).to.deep.equal([[false, true], [900]]);
  });

  it('is not inherited late, by another registration, under a known fence, or after an answer without a holder', () => {
    const cases = [{ nowMs: 800 }, { generation: 2 }, { heard: { fence: 5 } }, { heard: { holder: null } }];
    for (const { nowMs = 0, generation = 3, heard } of cases) {
      const { seat, clock, told } = seatAt();
      seat.hear({ ...others, ...heard }, 0, 1000);
      clock.nowMs = nowMs;

      seat.inherit({ generation, seat: own }, 3);

      expect(told).to.deep.equal([false]);
    }
  });

  it('is not inherited by a worker that knows that it was replaced', () => {
    const { seat, told } = seatAt();
    seat.hear(others, 0, 1000);

    seat.lose();
    seat.inherit({ generation: 3, seat: own }, 3);

    expect(told).to.deep.equal([false]);
  });

  it('ignores an answer that a newer one has overtaken', () => {
    const { seat, told } = seatAt();

    seat.hear({ holder: 'other', fence: 6, isHolder: false }, 0, 1000);
    seat.hear(own, 0, 1000);

    expect(told).to.deep.equal([false]);
  });

  it('reports the state up to the first gap, and takes no change from a former holder', () => {
    const { seat } = seatAt();
    const taken: number[] = [];
    seat.stateListeners.add(({ seq }) => taken.push(seq));
    seat.hear({ holder: 'other', fence: 6, isHolder: false }, 0, 1000);

    for (const [fence, seq] of [
      [6, 1],
      [6, 1],
      [5, 2],
      [6, 3],
    ] as const)
      seat.take({ type: 'state', group: 'g', fence, seq, data: null });

    expect([taken, seat.seq]).to.deep.equal([[1, 3], 1]);
  });

  it('counts its own changes, and so follows the next holder without a gap', () => {
    const { seat } = seatAt();
    seat.stateListeners.add(() => {});
    seat.hear(own, 0, 1000);
    const numbers = [seat.nextChange()?.seq, seat.nextChange()?.seq];

    seat.hear({ holder: 'other', fence: 6, isHolder: false }, 0, 1000);
    seat.take({ type: 'state', group: 'g', fence: 6, seq: 3, data: null });

    expect([numbers, seat.nextChange(), seat.seq]).to.deep.equal([[1, 2], undefined, 3]);
  });

  it('takes the changes of a new holder that goes on from an earlier state', () => {
    const { seat } = seatAt();
    const taken: number[] = [];
    seat.stateListeners.add(({ seq }) => taken.push(seq));

    for (const [fence, seq] of [
      [5, 1],
      [5, 2],
      [5, 3],
      [6, 2],
      [6, 2],
      [5, 4],
    ] as const)
      seat.take({ type: 'state', group: 'g', fence, seq, data: null });

    expect([taken, seat.seq]).to.deep.equal([[1, 2, 3, 2], 2]);
  });
});
