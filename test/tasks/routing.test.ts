import { expect } from 'chai';
import * as fc from 'fast-check';
import { RE2JS } from 're2js';
import { RuleTable } from '../../src/tasks/routing.ts';
import { type Rule, valueFor } from '../../src/tasks/rule.ts';

const textOf = (...pieces: string[]) => fc.string({ unit: fc.constantFrom(...pieces), maxLength: 4 });
const pieces = ['a', 'b', 'ab', 'B', '.*', '[ab]', '(a|ba)', '(?:ab)+', '(ab)?', 'b{0}', 'a{2}', '|', '(?i:b)', '\\Qa.\\E', '^', '$'];
const condition = fc.oneof(
  textOf('a', 'b'),
  textOf('a', 'b', '*'),
  textOf(...pieces).map((re) => ({ re })),
);
const names = fc.constantFrom('type', 'x', 'y');

/** The meaning of a condition, without an index and without a look at literal parts. */
const holds = (wanted: Rule['when'][string], value: string | undefined): boolean =>
  value !== undefined &&
  RE2JS.compile(typeof wanted === 'string' ? wanted.replaceAll('*', '.*') : wanted.re)
    .matcher(value)
    .matches();

describe('tasks: the table of rules', () => {
  it('finds the rule that a trial of each in turn finds @slow', async () => {
    const value = textOf('a', 'b', 'B', '.');
    const task = fc.record({ type: value, labels: fc.dictionary(fc.constantFrom('x', 'y'), value) });
    const conditions = fc.array(fc.dictionary(names, condition, { minKeys: 1, maxKeys: 2 }), { maxLength: 12, size: 'max' });

    await fc.assert(
      fc.property(conditions, fc.array(task, { minLength: 10 }), async (whens, tasks) => {
        const rules = whens.map((when, at) => ({ id: `r${at}`, when, to: 'default', by: undefined }));
        const table = new RuleTable();
        expect(table.replace(rules, 1)).to.equal(undefined);
        for (const { type, labels } of tasks) {
          const routed = { task: 't', type, swarm: undefined, options: { labels } };
          const first = rules.find(({ when }) => Object.entries(when).every(([name, wanted]) => holds(wanted, valueFor(routed, name))));
          expect(table.ruleFor(routed)).to.equal(first);
        }
      }),
      { numRuns: 300 },
    );
  });

  it('runs no regular expression whose literal parts a value lacks', () => {
    const table = new RuleTable();
    const rules = ['ask', 'find', 'list'].map((id) => ({ id, when: { type: { re: `v[12]/${id}/.*` } }, to: 'default', by: undefined }));
    table.replace(rules, 1);
    const { matcher } = Object.getOwnPropertyDescriptors(RE2JS.prototype);
    let runs = 0;
    RE2JS.prototype.matcher = function (input) {
      runs++;
      return Reflect.apply(matcher.value ?? expect.fail(), this, [input]);
    };
    try {
      expect(table.ruleFor({ task: 't', type: 'v2/list/7', swarm: undefined })?.id).to.equal('list');
    } finally {
      Object.defineProperty(RE2JS.prototype, 'matcher', matcher);
    }
    expect(runs).to.equal(1);
  });
});
