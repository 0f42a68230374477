import { execFileSync } from 'node:child_process';
import { expect } from 'chai';
import { schemaOfFields } from '../../src/contract/answer-fields.ts';
import { checkTemplate, renderTemplate } from '../../src/contract/template.ts';
import { promptOf } from '../../src/executor/drivers/prompt.ts';
import { checkFor } from '../../src/json-schema/schema-check.ts';

const renderings: readonly (readonly [string, unknown, string])[] = [
  ['{{a}} {{ b }}', { a: '{{b}} $& \\1 <&>', b: '007' }, '{{b}} $& \\1 <&> 007'],
  ['{{Größe (m²) a.b}}', { 'Gro\u0308ße\n(m²)\u00A0a.b': '5' }, '5'],
  ['{"x":{{{a}}}}', { a: [1, { ü: true }] }, '{"x":{[1,{"ü":true}]}}'],
  ['[{{a}}{{constructor}}{{c}}]', { a: null, c: 0 }, '[0]'],
  ['Say {{payload}}', 'hi', 'Say hi'],
  ['{{"{{"}}a}}', { a: 'x' }, '{{a}}\n\n{"a":"x"}'],
  ['Alone', null, 'Alone'],
];

describe('model: prompts and fields', () => {
  it('puts each cell into the prompt as text', () => {
    for (const [template, payload, text] of renderings) expect(renderTemplate(template, payload)).to.equal(text);
  });

  it('gives a Python handler the same prompt @slow', () => {
    const claim = '{"taskId":"t","fence":1,"attempt":1,"leaseMs":1,"prompt":t,"payload":p}';
    const script = `import json,sys,quorate; print(json.dumps([quorate.Context(${claim},1)._task.prompt for t,p,_ in json.load(sys.stdin.buffer)]))`;
    const options = { cwd: new URL('../../../sdk', import.meta.url), input: JSON.stringify(renderings) };

    const printed = execFileSync(process.env['PYTHON'] ?? 'python3', ['-B', '-c', script], options);

    expect(JSON.parse(printed.toString())).to.deep.equal(renderings.map(([, , text]) => text));
  });

  it('gives a coding tool the prompt and the schema in place of the payload', () => {
    const message = promptOf({ type: 't', payload: { secret: 1 }, after: [], prompt: '/rate A', answerSchema: { type: 'object' } });

    expect(message).to.equal('Task: /rate A\n\nAnswer only with JSON that fits this JSON Schema:\n{"type":"object"}');
  });

  it('refuses a wrong placeholder, and names the nearest column', () => {
    for (const name of ['FIRM NAME', 'firm_nmae', 'Firm'])
      expect(() => checkTemplate(`{{${name}}}`, ['City', 'Firm name'])).to.throw('did you mean {{Firm name}}?');
    expect(() => checkTemplate('{{City}?', ['City'])).to.throw('lacks }}');
  });

  it('checks each type of a field', () => {
    const check = checkFor(schemaOfFields('n: int, risk: low | high, stars: 1|2, on: date, ok: bool,'));

    expect(check({ n: 1, risk: 'low', stars: 2, on: '2024-02-29', ok: false })).to.equal(undefined);
    expect(check({ n: 1.5, risk: 'Low', stars: '2', on: '2023-02-29', more: 1 })).to.match(
      /'ok'.*"more".*n must be integer.*risk .*\["low","high"\].*stars .*on must match/,
    );
  });

  it('refuses fields and schemas that would check something else than was meant', () => {
    for (const fields of ['', 'a', 'a: itn', 'a: int, a: text', 'a: x|y b: text', 'a: x|', 'a: int|null'])
      expect(() => schemaOfFields(fields), fields).to.throw();
    for (const schema of [{ requird: ['a'] }, { type: 'int' }, { $ref: 'other.json' }]) expect(() => checkFor(schema)).to.throw();
  });
});
