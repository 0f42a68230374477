import { expect } from 'chai';
import { checkHistory, type HistoryOperation } from '../../../sim/linearizability/index.ts';
import { type Ended, runWith } from '../../support/processes/run.ts';

const check = (lines: readonly unknown[], ...flags: string[]): Promise<Ended> =>
  runWith({ readStdin: () => Promise.resolve(lines.map((line) => JSON.stringify(line)).join('\n')) }, 'check', '-', ...flags);

const write = (value: unknown, start: number, end?: number): HistoryOperation => ({ op: 'write', value, start, end });
const read = (value: unknown, start: number, end: number): HistoryOperation => ({ op: 'read', value, start, end });
const cas = (expected: unknown, value: unknown, start: number, end?: number): HistoryOperation => ({
  op: 'cas',
  expected,
  value,
  start,
  end,
});

describe('daemon: check', () => {
  for (const [what, code, history] of [
    ['either value during a write', 0, [write(1, 0, 1), write(2, 2, 9), read(1, 3, 4), read(2, 5, 6)]],
    ['the old value after the new one', 8, [write(1, 0, 1), write(2, 2, 9), read(2, 3, 4), read(1, 5, 6)]],
    ['an unanswered write that takes effect late', 0, [write(1, 0), read(null, 3, 4), read(1, 5, 6)]],
    ['a failed write that is read', 8, [{ ...write(1, 0, 1), outcome: 'fail' }, read(1, 5, 6)]],
    ['two winners of one compare-and-set', 8, [cas(null, 'a', 0, 5), cas(null, 'b', 1, 6)]],
    ['one winner and a mismatch', 0, [cas(null, 'a', 0, 5), { ...cas(null, 'b', 1, 6), outcome: 'mismatch' }]],
    ['a mismatch with the very value', 8, [write(1, 0, 1), { ...cas(1, 2, 2, 3), outcome: 'mismatch' }]],
    ['an unanswered compare-and-set that could not match', 8, [cas(1, 2, 0), read(2, 5, 6)]],
    ['a deleted value that is read', 8, [write(1, 0, 1), { op: 'delete', start: 2, end: 3 }, read(1, 4, 5)]],
    [
      'keys apart',
      0,
      [
        { ...write(1, 0, 1), key: 'a' },
        { ...read(null, 2, 3), key: 'b' },
      ],
    ],
    ['objects with fields in another order', 0, [write({ a: 1, b: 2 }, 0, 1), read({ b: 2, a: 1 }, 2, 3)]],
    ['a text for a number', 8, [write(1, 0, 1), read('1', 2, 3)]],
  ] as const) {
    it(`ends with ${code} for ${what}`, async () => {
      expect(await check(history)).to.include({ code });
    });
  }

  it('names the line that is impossible, and the value at that moment', async () => {
    const history = [write(1, 0, 1), write(2, 2, 3), read(1, 4, 5)];

    expect((await check(history)).out).to.match(/\n3 +- +4 +5 +read → 1 +impossible: the value is 2\n/);
    expect(JSON.parse((await check(history, '-o', 'json')).out)).to.deep.include({ verdict: 'not-linearizable', value: 2 });
  });

  it('begins with the given value', async () => {
    expect(await check([read(0, 0, 1)], '--initial', '0')).to.include({ code: 0 });
  });

  it('reads the events of Jepsen', async () => {
    const history = (last: string): readonly object[] => [
      { process: 0, type: 'invoke', f: 'cas', value: [null, 1] },
      { process: 'nemesis', type: 'info', f: 'start' },
      { process: 0, type: last, f: 'cas', value: [null, 1] },
      { process: 1, type: 'invoke', f: 'read', value: null },
      { process: 1, type: 'ok', f: 'read', value: 1 },
    ];

    expect(await check(history('info'))).to.include({ code: 0 });
    expect(await check(history('fail'))).to.include({ code: 8 });
  });

  for (const [line, why] of [
    [{ op: 'write', value: 1, start: 5, end: 4 }, 'line 2: it ends at 4, before its start at 5'],
    [{ op: 'write', value: 1, start: 5, ende: 6 }, 'ende'],
    [{ op: 'cas', value: 1, start: 5 }, 'a cas needs "expected"'],
    [{ op: 'append', start: 5 }, 'line 2: op: '],
    [[], 'line 2: '],
    [read({ id: 2 ** 53 }, 2, 3), 'line 2: value: a number from 2^53 on'],
    [{ ...read(1, 2, 3), key: -(2 ** 60) }, 'line 2: key: a number from 2^53 on'],
    [read(JSON.parse('['.repeat(101) + ']'.repeat(101)), 2, 3), 'at most 100 levels'],
  ] as const) {
    it(`rejects ${JSON.stringify(line)}`, async () => {
      const { code, err } = await check([write(1, 0, 1), line]);

      expect(code).to.equal(2);
      expect(err).to.contain(why);
    });
  }

  describe('with a key that is too hard', () => {
    const hard = [...Array.from({ length: 30 }, (_, i) => write(i, 0, 100)), read('never written', 101, 102)];
    const soonOver = (): { mayGoOn: () => boolean } => {
      let calls = 0;
      return { mayGoOn: () => ++calls < 200 };
    };

    it('says unknown when its time is over', () => {
      expect(checkHistory(hard, soonOver())).to.deep.equal({ verdict: 'unknown', keys: [undefined] });
    });

    it('still finds a plain violation of another key', () => {
      expect(checkHistory([...hard, { ...read(1, 0, 1), key: 'b' }], soonOver())).to.include({ verdict: 'not-linearizable', key: 'b' });
    });
  });
});
