import { Socket } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { expect } from 'chai';
import { Faults } from '../../../daemon/node/faults/faults.ts';
import type { Fault } from '../../../src/api/faults.ts';
import type { RouteContext } from '../../../src/api/route.ts';
import { chaosRoutes } from '../../../src/api/routes/chaos.ts';
import { nodeId } from '../../../src/core/ids.ts';
import type { LinkFaults } from '../../../src/transport/libp2p-transport.ts';
import { LogRecorder } from '../../support/transport.ts';

const a = nodeId('a');
const b = nodeId('b');
const c = nodeId('c');
const forMs = 60_000;
const whole = { deafTo: [], muteTo: [], delayMs: new Map(), isFull: false };

function nodeA(isAllowed = true) {
  const seen: Partial<LinkFaults> & { isFull?: boolean } = {};
  const faults = new Faults({
    node: {
      peers: { members: () => [a, b, c].map((id) => ({ nodeId: id, name: `node-${id}` })) },
      impairLinks: (links) => void Object.assign(seen, links),
      pretendFullDisk: (isFull) => void Object.assign(seen, { isFull }),
    },
    self: a,
    isAllowed,
    revival: { args: [], address: '', graceMs: 0 },
    logger: new LogRecorder(),
  });
  const run = (fault: Fault, signal = new AbortController().signal): Promise<void> =>
    faults.run(fault, { by: undefined, socket: new Socket(), signal, announce: () => Promise.resolve() });
  return { faults, seen, run };
}

describe('faults of a node', () => {
  it('add up with the links of `dev partition`, which stay when the others are taken back', async () => {
    const { faults, seen, run } = nodeA();
    faults.partition({ deafTo: ['node-b'], muteTo: [] });
    const running = [
      run({ kind: 'cut', forMs, direction: 'out' }),
      run({ kind: 'delay', forMs, peers: ['node-c'], delayMs: 50 }),
      run({ kind: 'disk', forMs }),
    ];
    await turn();
    expect(seen).to.deep.equal({ deafTo: [b], muteTo: [b, c], delayMs: new Map([[c, 50]]), isFull: true });

    expect(faults.endAll()).to.equal(3);
    await Promise.all(running);

    expect(seen).to.deep.equal({ ...whole, deafTo: [b] });
    expect(faults.status.faults).to.deep.equal([{ kind: 'cut', detail: 'cut from node-b until `quorate dev heal`', leftMs: null }]);
  });

  it('end with their time, and with their request', async () => {
    const { faults, seen, run } = nodeA();
    const request = new AbortController();
    const running = [run({ kind: 'disk', forMs: 1 }), run({ kind: 'processor', forMs, percent: 1 }, request.signal)];

    request.abort();
    await Promise.all(running);

    expect(seen).to.deep.equal(whole);
    expect(faults.status.faults).to.deep.equal([]);
  });

  it('need an administrator, and a node that allows them', async () => {
    const routes = chaosRoutes(nodeA(false).faults);
    const parts = { params: {}, query: {}, body: { kind: 'disk', forMs } };

    const refusal = await Promise.resolve(routes[0]?.handle(parts, {} as RouteContext)).catch(String);

    expect(refusal).to.contain('set allow-chaos = true');
    expect(routes.map(({ needs }) => needs)).to.deep.equal(['admin', 'admin']);
  });

  it('are refused twice, for unknown peers, and for more memory than is safe', async () => {
    const { faults, run } = nodeA();
    const first = run({ kind: 'disk', forMs });
    const refused: Fault[] = [
      { kind: 'disk', forMs },
      { kind: 'cut', forMs, peers: ['node-a'], direction: 'both' },
      { kind: 'memory', forMs, megabytes: 65_536 },
    ];

    const reasons = await Promise.all(refused.map((fault) => run(fault).catch(String)));

    expect(reasons.join('\n')).to.match(/kind disk already.*\n.*node-a is not another member.*\n.*the limit is \d+ MB/);
    expect(faults.endAll()).to.equal(1);
    await first;
  });
});
