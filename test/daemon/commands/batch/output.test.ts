import { expect } from 'chai';
import type { BatchAnswer } from '../../../../daemon/cli/answers/batches.ts';
import { ProgressLine } from '../../../../daemon/commands/batch/progress.ts';
import { tableFormats } from '../../../../daemon/commands/batch/result-formats.ts';

function printed(format: keyof typeof tableFormats, names: readonly string[], ...rows: readonly unknown[][]): string {
  const table = tableFormats[format](names);
  return table.start(rows) + rows.map((row) => table.rows([row])).join('') + table.end;
}

describe('the table of a batch', () => {
  it('has no formula as CSV, and keeps negative numbers', () => {
    const cells = ['=1', '+49', '-1+2', '@a', ' =1', 'a;=1', '-5', { a: 1 }, null];

    expect(printed('csv', ['=a'], cells)).to.equal(`'=a\n'=1,'+49,'-1+2,'@a,' =1,"a;'=1",-5,"{""a"":1}",\n`);
  });

  it('needs no apostrophe as CSV for a negative amount or percentage', () => {
    const cells = ['-3.5%', '-3,5 %', '-1,200.50', '-$4', -1e-7, '-.5', '-3%+A1', '-1-1', '-E1'];

    expect(printed('csv', ['a'], cells)).to.equal(`a\n-3.5%,"-3,5 %","-1,200.50",-$4,-1e-7,-.5,'-3%+A1,'-1-1,'-E1\n`);
  });

  it('keeps the order of its columns as JSON', () => {
    expect(printed('ndjson', ['b', '1'], ['=x', undefined])).to.equal('{"b":"=x","1":null}\n');
    expect(JSON.parse(printed('json', ['a'], ['\u{e0041}\u009b'], [2]))).to.deep.equal({ items: [{ a: '\u{e0041}\u009b' }, { a: 2 }] });
  });

  it('has one line for a row as text, without control characters', () => {
    expect(printed('table', ['a', 'b'], ['long', '\u001b[2J'])).to.equal('a     b\nlong  \\u001b[2J\n');
  });
});

const withSuccesses = (succeeded: number): BatchAnswer => ({
  id: 'b',
  state: 'running',
  paused: false,
  type: 't',
  queue: 'q',
  columns: [],
  total: 100,
  submitted: 100,
  createdAt: '',
  counts: { waiting: 97 - succeeded, running: 2, succeeded, dead: 1, cancelled: 0, expired: 0 },
  usage: { usd: 1.5 },
});

describe('the bar of a batch', () => {
  it('tells the time left by the pace that it has seen, and writes few lines into a log', () => {
    const lines: string[] = [];
    const line = new ProgressLine({ err: (text) => lines.push(text), stderrIsTerminal: false });

    for (let second = 0; second <= 10; second++) line.show(withSuccesses(39 + second), 1000 * second);

    expect(lines.slice(1)).to.deep.equal(['[##########          ] 50/100  1 failed, 2 running  50 s left  usd=1.5\n']);
  });
});
