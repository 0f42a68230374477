import { expect } from 'chai';
import { withoutReasoning } from '../../src/models/reasoning.ts';

describe("model: the reasoning in a model's answer", () => {
  for (const content of [
    '<think>Hm</think> No',
    'Perhaps {"a":1}.\n</think>\n\nNo',
    'Hm</think>No',
    '[THINK]Hm[/THINK]No',
    '<thought>Hm</thought>No',
    '<think>Is </think> a tag?\n</think>\n\nNo',
    '<|channel>thought\nHm <channel|>No',
    '<|channel>thought\n<channel|>No',
    'Hm.<channel|>No',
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
    ['Strip all up to the </think> mark, then parse.', ''],
    ['Cut at `</think>`, or at "</think>".', ''],
    ['</think> ends the reasoning.', ''],
    ['The mark is\n</think>', ''],
    ['Like this:\n```\n</think>\n\nYes\n```', ''],
    ['Gemma writes <channel|> before its answer.', ''],
    ['<think> und </think> sind Marken.', 'Translate: <think> and </think> are marks.'],
    ['  indented\n  code\n', ''],
    ['Write <think>a</think> first.', ''],
    ['Schließe mit </think> ab.', 'Translate: end with </think>.'],
  ] as const)
    it(`is not seen in ${content}`, () => {
      expect(withoutReasoning(content, request)).to.equal(content);
    });
});
