import { expect } from 'chai';
import type * as z from 'zod';
import { submitWorkTool } from '../../src/mcp/tools/work.ts';

describe('api: submit_work of MCP', () => {
  it('names an item by its position if its cell has refused it without an id', async () => {
    const items = [
      { id: 'x', state: 'pending' },
      { code: 'overloaded', detail: 'the queue is full' },
    ];
    const ask = { write: (schema: z.ZodType) => Promise.resolve(schema.parse({ items })) };

    const outcome = await submitWorkTool.run({ items: [{ id: 'x', type: 't' }, { type: 't' }] }, { ask, trace: {} } as never);

    expect(outcome).to.include({ text: 'Submitted 1 piece of work. 1 refused, such as item 2: the queue is full.' });
  });
});
