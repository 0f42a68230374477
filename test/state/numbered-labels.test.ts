import { expect } from 'chai';
import { taskLabelsBody } from '../../src/contract/requests/tasks.ts';
import { agentId } from '../../src/core/ids.ts';
import { rpcMessageOf } from '../../src/mcp/mcp.ts';
import { optionsShape } from '../../src/state/work-fields.ts';
import { pack, unpack } from '../../src/wire/pack.ts';
import { collectGarbage } from '../support/garbage.ts';
import { Log, registration } from '../support/state/log.ts';

describe('state: labels whose names are numbers @slow', () => {
  const labels = { 1023: 'a', 2500: 'b' };
  const log = new Log();
  const makers: Readonly<Record<string, (at: number) => unknown>> = {
    'a task': () => optionsShape.read([{ labels }], 0),
    'an agent': (at) => log.must(registration({ agent: agentId(`a${at}`), labels })),
    'a body': () => taskLabelsBody.parse(labels),
    'a request of MCP': () => rpcMessageOf({ jsonrpc: '2.0', id: 1, method: 'tools/call', params: labels }),
    msgpack: () => unpack(pack(labels)),
  };

  for (const [name, make] of Object.entries(makers))
    it(`take little memory in ${name}`, () => {
      collectGarbage();
      const before = process.memoryUsage().heapUsed;

      const kept = Array.from({ length: 500 }, (_, at) => make(at));
      collectGarbage();

      expect((process.memoryUsage().heapUsed - before) / kept.length).to.be.below(10_000);
    });

  it('are counted before they are copied, in a request of MCP', () => {
    const params = Object.fromEntries(Array.from({ length: 1025 }, (_, k) => [k, 0]));

    expect(() => rpcMessageOf({ jsonrpc: '2.0', id: 1, method: 'tools/call', params })).to.throw('more than 1024 fields');
  });

  it('keep all their names, in the usual order', () => {
    for (const given of [labels, { b: '', 7: 'x', 4_294_967_294: 'last', a: '' }])
      expect(JSON.stringify(unpack(pack(given)))).to.equal(JSON.stringify(given));
  });
});
