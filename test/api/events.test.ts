import { EventEmitter, setMaxListeners } from 'node:events';
import { expect } from 'chai';
import { eventRoutes } from '../../src/api/routes/events.ts';
import { EventFeed } from '../../src/api/stream/events.ts';
import { ClusterHttp } from '../../src/client/link/http.ts';
import { failure, QuorateError } from '../../src/core/errors.ts';
import { systemTimers } from '../../src/core/system-time.ts';
import { eventTurns } from '../../src/intake/stream-limits.ts';
import type { NodeService } from '../../src/node/service.ts';
import { EventLog, type NodeEvent, type ToldEvent, toldOf } from '../../src/replica/event-log.ts';
import { localNode } from '../support/api/local-node.ts';

/** The route at a node that has these parts, and a long log. */
const routesAt = (parts: object) =>
  eventRoutes({ genesis: () => ({ clusterId: 'c' }), status: () => ({ appliedIndex: 1_000_000 }), ...parts } as unknown as NodeService);

/** A reader that takes nothing. */
class IdleReader extends EventEmitter {
  writableLength = 0;
  isCutOff = false;
  isEnded = false;
  writeHead(): void {}
  end(): void {
    this.isEnded = true;
  }
  write(text: string | Buffer): void {
    this.writableLength += text.length;
  }
  destroy(): void {
    this.isCutOff = true;
  }
}

describe('api: readers of events', () => {
  it('cuts off readers that are behind once all together hold too much, and takes new ones', async () => {
    const listeners: ((events: readonly ToldEvent[]) => void)[] = [];
    const subscribe = (listener: (typeof listeners)[number]): (() => void) => {
      listeners.push(listener);
      return () => {};
    };
    const status = () => ({ appliedIndex: 1 });
    const node = { onRemoved() {}, subscribe, status, isRemoved: false } as unknown as NodeService;
    const [events] = routesAt(node);
    const connections: AbortController[] = [];
    const read = (): IdleReader => {
      const raw = new IdleReader();
      const reply = () => ({ raw, hijack() {}, getHeaders: () => ({}), request: { ip: '' } });
      const connection = new AbortController();
      connections.push(connection);
      const context = { header: () => undefined, check() {}, refusal() {}, signal: connection.signal, reply } as never;
      void events?.handle({ params: {}, query: {}, body: undefined }, context);
      return raw;
    };
    const megabyte = { kind: 'key', index: 1, ts: 1, key: 'x'.repeat(2 ** 20) } as unknown as ToldEvent;

    const idle = Array.from({ length: 40 }, read);
    for (let i = 0; i < 10; i++) for (const listener of listeners) listener([megabyte]);
    // They are told 16 MB in each turn.
    for (let turn = 0; turn < 40; turn++) await new Promise(setImmediate);
    const late = read();
    listeners.at(-1)?.([{ ...megabyte, key: 'small' } as ToldEvent]);
    for (const connection of connections) connection.abort();

    expect(idle.some(({ isCutOff }) => isCutOff)).to.equal(true);
    expect(late.isCutOff).to.equal(false);
  });

  it('keep their subscription at a lagging node without a leader, and get the gap of another log once there is one', async () => {
    const log = new EventLog(0);
    const cutOff = [new QuorateError(failure('no_quorum', 'cut off'))];
    const node = {
      status: () => ({ appliedIndex: 3 }),
      readPoint: () => (cutOff.length > 0 ? Promise.reject(cutOff.pop()) : Promise.resolve({ index: 4 })),
      subscribe: log.subscribe.bind(log),
    } as unknown as NodeService;
    const sent: string[] = [];
    const send = (bytes: Uint8Array): void => void sent.push(Buffer.from(bytes).toString());
    const found = new EventFeed(node, eventTurns(systemTimers).of(''), { from: 70, ts: 0, kinds: [] }, send, () => {}).findPlace();

    await new Promise(setImmediate);
    expect(sent).to.eql([]);
    log.append([{ kind: 'key', index: 4, ts: 0, key: 'k', version: 4 }]);
    await found;

    expect(sent.join()).to.include('gap');
  });

  it('get the progress that is reported at the index after which they began, and nothing else up to it', () => {
    const listeners: ((events: readonly ToldEvent[]) => void)[] = [];
    const subscribe = (listener: (typeof listeners)[number]): (() => void) => {
      listeners.push(listener);
      return () => {};
    };
    const node = { onRemoved() {}, subscribe, eventsAfter: () => [] } as unknown as NodeService;
    const overHttp: string[] = [];
    const overStream: string[] = [];
    const connection = new AbortController();
    const raw = Object.assign(new IdleReader(), { write: (text: string | Buffer) => overHttp.push(text.toString()) });
    const reply = () => ({ raw, hijack() {}, getHeaders: () => ({}) });
    const context = { header: () => undefined, by: 'reader', check() {}, refusal() {}, signal: connection.signal, reply } as never;
    void routesAt(node)[0]?.handle({ params: {}, query: { from: '7' }, body: undefined }, context);
    const send = (bytes: Uint8Array): void => void overStream.push(Buffer.from(bytes).toString());
    new EventFeed(node, eventTurns(systemTimers).of(''), { from: 7, ts: 0, kinds: [] }, send, () => {}).goOn();

    const events = [
      { kind: 'task', index: 6, task: 'task-earlier', progress: 0.1 },
      { kind: 'task', index: 7, task: 'task-logged' },
      { kind: 'task', index: 7, task: 'task-reported', progress: 0.2 },
    ] as unknown as ToldEvent[];
    for (const listener of listeners) listener(events);
    connection.abort();

    for (const got of [overHttp, overStream]) expect(got.join().match(/task-[a-z]+/g)).to.eql(['task-reported']);
  });

  it('get each event that the node noticed exactly once, although progress follows it at the same index', () => {
    const log = new EventLog(0);
    const eventsAfter = (index: number, ts: number): unknown => toldOf(log.after(index, ts));
    const node = { onRemoved() {}, subscribe: log.subscribe.bind(log), eventsAfter } as unknown as NodeService;
    const happen = (ts: number): void => {
      log.note({ kind: 'divergence', index: 7, ts, odd: 'self', differing: [], detail: `noticed-${ts}` });
      log.append([{ kind: 'task', index: 7, progress: 0.1 } as NodeEvent]);
    };
    let text = 'id: 7\n';
    const read = (meanwhile: () => void): void => {
      const connection = new AbortController();
      const raw = Object.assign(new IdleReader(), { write: (more: string | Buffer) => (text += more.toString()) });
      const reply = () => ({ raw, hijack() {}, getHeaders: () => ({}) });
      const header = (name: string): string | undefined => (name === 'last-event-id' ? text.match(/(?<=^id: ).*/gm)?.at(-1) : undefined);
      const context = { header, by: 'reader', check() {}, refusal() {}, signal: connection.signal, reply } as never;
      void routesAt(node)[0]?.handle({ params: {}, query: {}, body: undefined }, context);
      meanwhile();
      connection.abort();
    };

    read(() => happen(100));
    happen(200);
    read(() => happen(300));
    read(() => {});

    expect(text.match(/noticed-\d+/g)).to.eql(['noticed-100', 'noticed-200', 'noticed-300']);
  });

  it('have a limit, of which one client may use half', async () => {
    const node = { onRemoved() {}, subscribe: () => () => {}, status: () => ({ appliedIndex: 1 }), isRemoved: false };
    const [events] = routesAt(node);
    const read = async (by: string): Promise<AbortController> => {
      const connection = new AbortController();
      const raw = new IdleReader();
      connection.signal.addEventListener('abort', () => raw.emit('close'));
      const reply = () => ({ raw, hijack() {}, getHeaders: () => ({}) });
      const context = { header: () => undefined, by, refusal() {}, signal: connection.signal, reply } as never;
      await events?.handle({ params: {}, query: {}, body: undefined }, context);
      return connection;
    };

    const greedy = await Promise.all(Array.from({ length: 2048 }, () => read('greedy')));

    expect(await read('greedy').catch(String)).to.include('too many readers');
    greedy.push(await read('other'));
    greedy[0]?.abort();
    greedy.push(await read('greedy'));
    for (const connection of greedy) connection.abort();
  });

  it('count until they have taken their part of what they have missed', async () => {
    const missed = [1, 2].map((index) => ({ kind: 'key', index, ts: 1, key: 'k' }));
    const [events] = routesAt({ onRemoved() {}, eventsAfter: () => missed });
    const read = async (by: string): Promise<IdleReader> => {
      const raw = Object.assign(new IdleReader(), { writableLength: 2 ** 24 - 100 });
      const reply = () => ({ raw, hijack() {}, getHeaders: () => ({}) });
      const context = { header: () => undefined, by, refusal() {}, signal: new AbortController().signal, reply } as never;
      await events?.handle({ params: {}, query: { from: '0' }, body: undefined }, context);
      return raw;
    };

    const greedy = await Promise.all(Array.from({ length: 2048 }, () => read('greedy')));

    expect(await read('greedy').catch(String)).to.include('too many readers');
    greedy[0]?.emit('close');
    expect([(await read('greedy')).isEnded, (await read('other')).isEnded]).to.deep.equal([true, true]);
  });

  it('sends no more of what a reader has missed than it may leave unread, and lets it ask for the rest', () => {
    const missed = Array.from({ length: 100 }, (_, i) => ({ kind: 'key', index: i + 1, ts: 1, key: 'x'.repeat(2 ** 20) }));
    const node = { onRemoved() {}, subscribe: () => () => {}, eventsAfter: () => missed, isRemoved: false } as unknown as NodeService;
    const raw = new IdleReader();
    const connection = new AbortController();
    const reply = () => ({ raw, hijack() {}, getHeaders: () => ({}), request: { ip: '' } });

    const context = { header: () => undefined, refusal() {}, signal: connection.signal, reply } as never;
    void routesAt(node)[0]?.handle({ params: {}, query: { from: '0' }, body: undefined }, context);
    connection.abort();

    expect(raw).to.include({ isCutOff: false, isEnded: true });
    expect(raw.writableLength).to.be.lessThan(18 * 2 ** 20);
  });

  it('of one client hold no more than its share of bytes, however many ask for the past, and another is served', async () => {
    const missed = Array.from({ length: 600 }, (_, i) => ({ kind: 'key', index: 1 + Math.floor(i / 300), ts: 1, key: '€'.repeat(900) }));
    const node = { onRemoved() {}, subscribe: () => () => {}, eventsAfter: () => missed };
    const [events] = routesAt(node);
    const read = async (by: string): Promise<number> => {
      const raw = new IdleReader();
      const reply = () => ({ raw, hijack() {}, getHeaders: () => ({}) });
      const context = { header: () => undefined, by, refusal() {}, signal: AbortSignal.abort(), reply } as never;
      await events?.handle({ params: {}, query: { from: '0' }, body: undefined }, context);
      return raw.writableLength;
    };
    let held = 0;

    const readOften = async (): Promise<void> => {
      for (let reader = 0; reader < 200; reader++) held += await read('greedy');
    };

    expect(await readOften().catch(String)).to.include('too many events unread');

    expect(held / 2 ** 20).to.be.within(120, 132);
    expect(await read('other')).to.be.above(600 * 2700);
  });

  it('hold no more than their own bytes while they are behind', () => {
    const log = new EventLog(0);
    const node = { onRemoved() {}, subscribe: log.subscribe.bind(log), status: () => ({ appliedIndex: 1 }) };
    const connection: AbortController = new AbortController();
    const written: unknown[] = [];
    const raw = Object.assign(new IdleReader(), { writableLength: 1, write: (bytes: unknown) => written.push(bytes) });
    const reply = () => ({ raw, hijack() {}, getHeaders: () => ({}) });
    const context = { header: () => undefined, by: 'reader', check() {}, refusal() {}, signal: connection.signal, reply } as never;
    void routesAt(node)[0]?.handle({ params: {}, query: {}, body: undefined }, context);

    log.append([{ kind: 'key', index: 2, key: 'k' } as NodeEvent]);
    connection.abort();

    expect(written.filter((each) => Buffer.isBuffer(each)).map(({ buffer, length }) => buffer.byteLength - length)).to.deep.equal([0]);
  });

  it('take turns by the bytes that they are told', () => {
    const log = new EventLog(0);
    const node = { onRemoved() {}, subscribe: log.subscribe.bind(log), status: () => ({ appliedIndex: 1 }) };
    const [events] = routesAt(node);
    const connection = new AbortController();
    setMaxListeners(40, connection.signal);
    const readers = Array.from({ length: 40 }, () => new IdleReader());
    for (const raw of readers) {
      const reply = () => ({ raw, hijack() {}, getHeaders: () => ({}) });
      const context = { header: () => undefined, by: 'reader', check() {}, refusal() {}, signal: connection.signal, reply } as never;
      void events?.handle({ params: {}, query: {}, body: undefined }, context);
    }

    log.append([{ kind: 'key', index: 2, key: 'x'.repeat(2 ** 20) } as NodeEvent]);
    connection.abort();

    expect(readers.filter(({ writableLength }) => writableLength > 2 ** 20)).to.have.length(16);
  });

  it('gives a reader in parts what it has missed', async () => {
    const missed = Array.from({ length: 40 }, (_, i) => ({ kind: 'key', index: i + 1, ts: 1, key: 'x'.repeat(2 ** 20) }));
    const eventsAfter = (after: number): unknown => missed.filter(({ index }) => index > after);
    const local = await localNode(
      {},
      (service) =>
        new Proxy(service, {
          get(_, name: keyof NodeService) {
            const status = () => ({ ...service.status(), appliedIndex: missed.length });
            const value: unknown = name === 'eventsAfter' ? eventsAfter : name === 'status' ? status : service[name];
            return typeof value === 'function' ? value.bind(service) : value;
          },
        }),
    );
    const surroundings = { ...systemTimers, fetch, now: () => 0 };
    const reader = new ClusterHttp({ endpoints: [local.base], timeoutMs: 10_000, surroundings });
    const got: string[] = [];

    for await (const { id } of reader.events('/v1/events', { from: 0 })) {
      got.push(id);
      if (id === '40') break;
    }

    await local.stop();
    expect(got).to.deep.equal(missed.map(({ index }) => String(index)));
  });

  it('are refused by a removed node, so that they do not take it for a quiet cluster', async () => {
    const local = await localNode();
    Object.defineProperty(local.node.service, 'isRemoved', { value: true });

    const answer = await fetch(`${local.base}/v1/events`);
    const text = await answer.text();

    await local.stop();
    expect(answer.status).to.equal(503);
    expect(text).to.contain('was removed from the cluster');
  });
});
