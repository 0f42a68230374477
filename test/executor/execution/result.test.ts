import { readFileSync, rmSync } from 'node:fs';
import { expect } from 'chai';
import { resultOfOutput, type ResultRules } from '../../../src/executor/execution/result.ts';
import { ExitError } from '../../../src/process/exit-error.ts';
import { Subprocess } from '../../../src/process/subprocess.ts';
import { maxResultLength } from '../../../src/state/bounds.ts';

const of = (output: string | Buffer, rules: Partial<ResultRules> = {}) =>
  resultOfOutput({ bytes: Buffer.from(output), droppedBytes: 0 }, { format: undefined, kind: 'all', ...rules });
const start = (command: string): Subprocess => new Subprocess({ command, stdin: '', env: process.env });

/** Checks that the output is refused, and is in the file that the error names. */
function expectSaved(output: Buffer, why: string): void {
  expect(() => of(output))
    .to.throw(why)
    .that.satisfies(({ message }: Error) => {
      const file = /The output is on \S+ in (.*)$/.exec(message)?.[1] ?? '';
      const saved = readFileSync(file);
      rmSync(file);
      return saved.equals(output);
    });
}

describe('agent run: the output of a command becomes the result', () => {
  for (const [text, value] of [
    ['{ "a": 1.0, "b": "1.10" }\n', { a: 1, b: '1.10' }],
    ['\n[1,\n 2]\n\n', [1, 2]],
    ['      42\n', 42],
    ['-0.5\r\n', -0.5],
    ['"a"', 'a'],
    ['false\n', false],
    ['null\n', null],
    ['', null],
  ] as const)
    it(`as JSON: ${JSON.stringify(text)}`, () => expect(of(text).value).to.deep.equal(value));

  for (const line of ['done', '', ' M a.txt ', '4021e17', '1.10', '1.0', '-0', '007', '\uFEFFa', '9007199254740993', '{"a":1,"a":2}'])
    it(`as a line without its end: ${JSON.stringify(line)}`, () => {
      expect([of(`${line}\n`).value, of(`${line}\r\n`).value]).to.deep.equal([line, line]);
      expect(of(`${line}\n`, { format: 'text' }).value).to.equal(`${line}\n`);
    });

  for (const text of ['-a\n+b\n \n', ' a\r\nb\r\n', 'a\n\n', '\na', '{\n"user": 1234567824702058496\n}\n'])
    it(`as printed: ${JSON.stringify(text)}`, () => expect(of(text).value).to.equal(text));

  it('never with other digits', () => {
    for (const text of ['{"user":1234567824702058496}', '9007199254740993']) {
      expect(of(text).value).to.equal(text);
      expect(() => of(text, { format: 'json' })).to.throw('as a string');
    }
  });

  it('only if it is JSON, with --stdout json', () => {
    expect(of('"a"\n', { format: 'json' }).value).to.equal('a');
    for (const text of ['done', '']) expect(() => of(text, { format: 'json' })).to.throw('not JSON');
  });

  it('up to 256 KiB of JSON; beyond, the task fails with the sizes and the way out, and the output is saved', () => {
    const longest = 'x'.repeat(maxResultLength - 2);

    expect(of(longest).value).to.equal(longest);
    expectSaved(Buffer.from(`${longest}x`), 'the result is 257 KiB; the limit is 256 KiB of JSON. Print less, or run');
  });

  it('but not if it is no text, unless a tail is enough', () => {
    const latin = Buffer.from('café', 'latin1');

    expectSaved(latin, 'the output is not text in UTF-8');
    expect(of(latin, { kind: 'tail' }))
      .to.include({ value: 'caf\uFFFD' })
      .and.have.property('loss')
      .that.contains('not UTF-8');
  });

  it('with `tail`, the longest end that fits, in whole characters', () => {
    const lines = `${'"\n😀'.repeat(100_000)}end`;

    const { value, loss } = of(lines, { kind: 'tail' });

    expect(value).to.satisfy((text: string) => lines.endsWith(text) && !/^[\uDC00-\uDFFF]/.test(text));
    expect(JSON.stringify(value).length).to.be.within(maxResultLength - 8, maxResultLength);
    expect(loss).to.contain('only its end is kept');
  });

  it('keeps the end of a long output in whole characters, and tells how much is cut', async () => {
    const command = start('yes é | head -n 100000 | tr -d "\\n" >&2; printf end >&2; exit 3');

    const { message } = new ExitError(await command.result, 't');
    await command.gone();

    expect(message).to.equal(`exit 3: [197956 bytes of stderr are cut; \`quorate task output t\` has more] ${'é'.repeat(1022)}end`);
  });

  it('leaves the colours of stderr out of the error', async () => {
    const command = start('printf "\\033[31mno\\033[0m\\n" >&2; exit 3');

    const { message } = new ExitError(await command.result, 't');
    await command.gone();

    expect(message).to.equal('exit 3: no');
  });

  it('ends with the command, though a process in the background keeps the output open', async () => {
    const command = start('sleep 1000 & echo started');

    const { exit, stdout, isCut } = await command.result;
    command.killNow();
    await command.gone();

    expect([exit, String(stdout.bytes), isCut]).to.deep.equal([0, 'started\n', true]);
  });
});
