import { expect } from 'chai';
import { meantArguments } from '../../src/mcp/meant-arguments.ts';
import { finishTool } from '../../src/mcp/tools/holding.ts';
import { submitWorkTool, workTool } from '../../src/mcp/tools/work.ts';

describe('mcp: the arguments that a client means', () => {
  const done = { work: 'a', outcome: 'done' };
  for (const [tool, given, meant] of [
    [
      submitWorkTool,
      { items: [{ type: 't', title: null, to: '', priority: '7', id: 12 }] },
      { items: [{ type: 't', priority: 7, id: '12' }] },
    ],
    [submitWorkTool, { items: '[{"type":"t","requires":"[\\"gpu\\"]"}]' }, { items: [{ type: 't', requires: ['gpu'] }] }],
    [workTool, { limit: '5', mine: 'true', state: '', history: null, part: 'null' }, { limit: 5, mine: true }],
    [finishTool, { ...done, to: '', reason: null, seconds: null, items: [], files: '' }, done],
    [finishTool, { ...done, usage: { usd: '0.5', tokens: null } }, { ...done, usage: { usd: 0.5 } }],
    [finishTool, { ...done, items: [{ type: 't', title: null }] }, { ...done, items: [{ type: 't' }] }],
  ] as const)
    it(`of ${tool.name} are ${JSON.stringify(meant)}`, () => {
      expect(meantArguments(tool.input, given)).to.deep.equal(meant);
    });

  for (const [tool, given] of [
    [
      submitWorkTool,
      {
        items: [
          { type: 't', payload: null, title: '' },
          { type: 't', payload: '[1]' },
        ],
      },
    ],
    [finishTool, { ...done, result: '5', saved: null, reason: 'null' }],
    [finishTool, { work: null, outcome: '', unknown: null }],
    [workTool, { limit: 'five' }],
    [submitWorkTool, { items: '[{"type":"t","payload":12345678901234567890}]' }],
  ] as const)
    it(`of ${tool.name} stay ${JSON.stringify(given)}`, () => {
      expect(meantArguments(tool.input, given)).to.deep.equal(given);
    });
});
