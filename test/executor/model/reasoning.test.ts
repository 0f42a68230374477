import { expect } from 'chai';
import { withoutReasoning } from '../../../src/executor/model/reasoning.ts';

describe("model: the reasoning in a model's answer", () => {
  for (const content of [
    '<think>Hm</think> No',
    'Perhaps {"a":1}.\n</think>\n\nNo',
    'Hm</think>No',
    '[THINK]Hm[/THINK]No',
    '<thought>Hm</thought>No',
    '<|channel|>analysis<|message|>Hm<|end|><|start|>assistant<|channel|>final<|message|>No',
  ])
    it(`is left out of ${JSON.stringify(content)}`, () => {
      expect(withoutReasoning(content, 'Is it?')).to.equal('No');
    });

  it('is no answer if it has no end', () => {
    expect(withoutReasoning('<think>Hm', '')).to.equal('');
  });

  for (const [content, request] of [
    ['{"tag":"</think>"}', ''],
    ['Write <think>a</think> first.', ''],
    ['Schließe mit </think> ab.', 'Translate: end with </think>.'],
  ] as const)
    it(`is not seen in ${content}`, () => {
      expect(withoutReasoning(content, request)).to.equal(content);
    });
});
