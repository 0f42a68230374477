import { expect } from 'chai';
import { duration, durationMs, wholeNumber } from '../../../daemon/cli/arguments.ts';
import { bareContext } from '../../../daemon/cli/context.ts';
import { Printer } from '../../../daemon/cli/output.ts';
import { startTime } from '../../../daemon/cli/start-time.ts';
import { mergedKeys } from '../../../daemon/node/config.ts';

describe('cli: values as people type them', () => {
  const minutes = { '1h30m': 90, '1 hour 30 minutes': 90, '5min': 5, '5 min': 5, '1H': 60, '1w': 10_080, PT5M: 5, P1DT1M: 1441, '.5h': 30 };
  for (const [text, length] of Object.entries(minutes))
    it(`reads the duration ${text}`, () => expect(duration(text)).to.equal(60_000 * length));

  for (const text of ['', 'P', 'P1M', '1M', '1h30', '1,5h', '1:30', '-5s', '1y', '10k'])
    it(`guesses no duration for "${text}"`, () => expect(durationMs(text)).to.equal(undefined));

  it('reads thousands, unless a point or a comma makes them ambiguous', () => {
    const read = wholeNumber(0, 1e6);

    expect(['10k', '1.005K', '10_000', '1M'].map(read)).to.deep.equal([10_000, 1005, 10_000, 1e6]);
    for (const text of ['1.000', '1,000', '1.5']) expect(() => read(text)).to.throw('whole number');
  });

  it("reads a node's settings likewise", () => {
    const flags = { name: 'n1', 'snapshot-bytes': '64MB', 'log-level': 'WARN', 'store-check': '1w' };

    const keys = mergedKeys({ flags, env: { QUORATE_TOY: 'True' } });

    expect(keys).to.include({ 'snapshot-bytes': 2 ** 26, 'log-level': 'warn', 'store-check': 604_800_000, toy: true });
  });

  it('reads a start in a zone that has only an offset', () => {
    const zone = process.env['TZ'];
    process.env['TZ'] = 'JST-9';
    try {
      expect(startTime('2027-04-01 09:30')).to.equal('2027-04-01T00:30:00.000Z');
    } finally {
      if (zone === undefined) delete process.env['TZ'];
      else process.env['TZ'] = zone;
    }
  });

  describe('a start in Berlin, on the evening before the clocks change', () => {
    const zone = process.env['TZ'];
    const nowMs = Date.parse('2027-03-27T20:00+01:00');
    before(() => void (process.env['TZ'] = 'Europe/Berlin'));
    after(() => void (zone === undefined ? delete process.env['TZ'] : (process.env['TZ'] = zone)));

    for (const [text, utc] of Object.entries({
      '22:00': '03-27T21:00',
      '8:00': '03-28T06:00',
      'Tomorrow 22:00': '03-28T20:00',
      '2027-04-01': '03-31T22:00',
      '2027-04-01 09:30 UTC': '04-01T09:30',
      '2027-10-31T02:30:00+01:00': '10-31T01:30',
    }))
      it(`reads ${text}`, () => expect(startTime(text, nowMs)).to.equal(`2027-${utc}:00.000Z`));

    for (const [text, why] of Object.entries({
      '2:30': 'skip 02:30',
      '2027-10-31 02:30': 'repeat 02:30',
      '2027-02-30': 'There is no',
      '03/04/2027': 'year first',
    }))
      it(`refuses ${text}`, () => expect(() => startTime(text, nowMs)).to.throw(why));
  });
});

describe('cli: colours', () => {
  it('are our own only, and take no room in a table', () => {
    const written: string[] = [];
    const printer = new Printer(bareContext({ out: (text) => written.push(text), err: () => {}, stdoutIsTerminal: true }), 'table');

    printer.rows({}, [1], ['AB', 'C'], () => [printer.colors.yellow('a'), '\u001b[31m']);

    expect(written).to.deep.equal(['\u001b[1mAB\u001b[22m  \u001b[1mC\u001b[22m\n\u001b[33ma\u001b[39m   \\u001b[31m\n']);
  });
});
