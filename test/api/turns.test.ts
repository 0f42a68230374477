import { expect } from 'chai';
import type { NodeService } from '../../src/node/service.ts';
import { until } from '../support/polling.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

/** The service, but these methods take long, and `onCall` hears of each call. */
const slowed = (service: NodeService, names: readonly string[], onCall: (name: string) => void): NodeService =>
  new Proxy(service, {
    get(_, name: keyof NodeService) {
      const value: unknown = service[name];
      if (typeof value !== 'function') return value;
      return (...args: readonly unknown[]): unknown => {
        const endMs = names.includes(name) ? performance.now() + 30 : 0;
        if (endMs > 0) onCall(name);
        while (performance.now() < endMs);
        return value.apply(service, args);
      };
    },
  });

describe('api: requests that arrive together and take long', function () {
  this.timeout(30_000);

  let turn = 0;
  let next: NodeJS.Immediate;
  let local: LocalNode;
  /** The turn in which each call of the node's service was made. */
  let calls: { readonly name: string; readonly turn: number }[] = [];

  before(async () => {
    next = setImmediate(function count() {
      turn++;
      next = setImmediate(count);
    });
    local = await localNode({}, (service) =>
      slowed(service, ['submit', 'waitForTask', 'progressOf', 'eventsAfter', 'roster'], (name) => calls.push({ name, turn })),
    );
    await fetch(`${local.base}/v1/tasks`, {
      method: 'POST',
      body: JSON.stringify({ id: 'large', type: 'large', payload: 'x'.repeat(10_000) }),
    });
  });

  beforeEach(() => {
    calls = [];
  });

  after(async () => {
    clearImmediate(next);
    await local.stop();
  });

  const cases = [
    ['many tasks', 'submit', '/v1/tasks', [{ type: 'one of many' }]],
    ['a large body', 'submit', '/v1/tasks', { type: 'large', payload: 'x'.repeat(100_000) }],
    ['a large answer', 'progressOf', '/v1/tasks/large', undefined],
    ['small requests that arrive together', 'roster', '/v1/members/roster?nonce=0123456789abcdef', undefined],
    ['many events that the reader has missed', 'eventsAfter', '/v1/events?from=0', undefined],
  ] as const;
  for (const [what, name, path, body] of cases)
    it(`leave turns of the event loop for heartbeats: ${what}`, async () => {
      const abort = new AbortController();
      const init = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
      const statuses = await Promise.all(
        Array.from({ length: 16 }, async () => (await fetch(local.base + path, { ...init, signal: abort.signal })).status),
      );
      abort.abort();

      expect(statuses.every((status) => status < 300)).to.equal(true);
      const turns = calls.filter((call) => call.name === name).map((call) => call.turn);
      expect(turns).to.have.length(16);
      expect(new Set(turns).size).to.equal(16);
    });

  it('leave turns of the event loop for heartbeats when a task ends that many wait for', async () => {
    const turnsOf = (name: string): number[] => calls.filter((call) => call.name === name).map((call) => call.turn);
    await fetch(`${local.base}/v1/tasks`, { method: 'POST', body: JSON.stringify({ id: 'awaited', type: 'awaited' }) });

    const waits = Array.from({ length: 16 }, () => fetch(`${local.base}/v1/tasks/awaited?wait=30s`));
    await until('all to wait', () => (turnsOf('waitForTask').length === 16 ? true : undefined));
    await fetch(`${local.base}/v1/tasks/awaited`, { method: 'DELETE' });
    await Promise.all(waits);

    expect(new Set(turnsOf('progressOf')).size).to.equal(16);
  });
});
