import { randomUUID } from 'node:crypto';
import { defined } from '../../src/core/assert.ts';
import { inParallel } from './loops.ts';

/** Called once, with whether the call succeeded. */
type Done = (isOk: boolean) => void;

/**
 * A cluster under load, as its own clients use it. Calls back instead of returning promises, because these cost more
 * and the load shares the machine with the servers.
 */
export interface Target {
  put(key: string, value: string, done: Done): void;
  /** A linearizable read. */
  get(key: string, done: Done): void;
  /** Sends JSON. */
  putOverHttp(key: string, value: string, done: Done): void;
  /** Registers something that lives as long as its heartbeats: an agent, or a lease. */
  register(i: number): Promise<void>;
  heartbeat(i: number, done: Done): void;
  /** Follows a key that nothing has written yet, over a connection of its own. */
  watch(key: string, onChange: () => void): void;
  /** Writes the keys in one transaction. */
  readonly putAll?: (keys: readonly { readonly key: string; readonly value: string }[], done: Done) => void;
  /** Follows a prefix that nothing has written yet, and calls back whenever a key gets the value `last`. */
  readonly watchPrefix?: (prefix: string, last: string, onLast: () => void) => void;
  /** Closes the connections of all watchers. */
  unwatch(): void;
  /** Makes a client with a connection of its own. Its call takes the one lock, and releases it at once. */
  readonly locker?: (i: number) => Promise<(done: Done) => void>;
  close(): void;
}

/** `i` counts the calls of a measurement. */
export type Call = (i: number, done: Done) => void;

interface Load {
  /** Numbers of calls in flight to measure, unless the user gives others. */
  readonly outstanding: readonly number[];
  /** Prepares the cluster, and returns the call to repeat. */
  start(target: Target, value: string, outstanding: number): Call | Promise<Call>;
}

const written = 10_000;
/** Few keys, agents and leases: etcd 3.4 reads slower for a while after many writes. */
const prepared = 1000;
const keyOf = (i: number): string => `bench-${i}`;

/** A value of the same length that differs from its neighbours. A batch would have equal values only once. */
const distinctValue = (value: string, i: number): string => `${i}${value}`.slice(0, value.length);

/** A burst has 2,000 keys. etcd allows 128 in a transaction. */
const burst = { transactions: 16, keys: 125 };

/** Writes the transactions of a burst one after the other. */
function putBurst(target: Target, prefix: string, valueOf: (key: number) => string, done: Done, transaction = 0): void {
  if (transaction === burst.transactions) return done(true);
  const numbers = Array.from({ length: burst.keys }, (_, at) => transaction * burst.keys + at);
  return defined(target.putAll, 'the target has transactions')(
    numbers.map((number) => ({ key: `${prefix}${String(number).padStart(4, '0')}`, value: valueOf(number) })),
    (isOk) => (isOk ? putBurst(target, prefix, valueOf, done, transaction + 1) : done(false)),
  );
}

export const loadNames = ['writes', 'reads', 'http', 'heartbeats', 'watchers', 'prefix', 'locks'] as const;
export type LoadName = (typeof loadNames)[number];

export const loads: Readonly<Record<LoadName, Load>> = {
  writes: {
    outstanding: [1, 64, 256, 1024],
    start: (target, value) => (i, done) => target.put(keyOf(i % written), distinctValue(value, i), done),
  },
  reads: {
    outstanding: [256],
    start: async (target, value) => {
      await inParallel(prepared, (i) => new Promise((resolve) => target.put(keyOf(i), value, resolve)));
      return (i, done) => target.get(keyOf(i % prepared), done);
    },
  },
  http: {
    outstanding: [256],
    start: (target, value) => (i, done) => target.putOverHttp(keyOf(i % written), value, done),
  },
  heartbeats: {
    outstanding: [256],
    start: async (target) => {
      await inParallel(prepared, (i) => target.register(i));
      return (i, done) => target.heartbeat(i % prepared, done);
    },
  },
  watchers: {
    outstanding: [100],
    start: (target, value, watchers) => {
      const key = randomUUID();
      let missing = 0;
      let onLast: Done = () => {};
      const onChange = (): void => {
        if (--missing === 0) onLast(true);
      };
      // A stream has the events of all keys, so the watchers of an earlier measurement would get these too.
      target.unwatch();
      for (let i = 0; i < watchers; i++) target.watch(key, onChange);
      return (_, done) => {
        missing = watchers;
        onLast = done;
        target.put(key, value, (isOk) => {
          if (!isOk) done(false);
        });
      };
    },
  },
  prefix: {
    outstanding: [100],
    start: (target, value, watchers) => {
      const prefix = `${randomUUID().slice(0, 8)}/`;
      const last = 'the last of its burst';
      let missing = 0;
      let onAll: Done = () => {};
      const onLast = (): void => {
        if (--missing === 0) onAll(true);
      };
      target.unwatch();
      for (let i = 0; i < watchers; i++) defined(target.watchPrefix, 'the target has prefixes')(prefix, last, onLast);
      const valueOf = (key: number): string => (key === burst.transactions * burst.keys - 1 ? last : distinctValue(value, key));
      return (_, done) => {
        missing = watchers;
        onAll = done;
        putBurst(target, prefix, valueOf, (isOk) => {
          if (!isOk) done(false);
        });
      };
    },
  },
  locks: {
    outstanding: [16],
    start: async ({ locker }, _value, clients) => {
      const idle = await Promise.all(Array.from({ length: clients }, (_, i) => defined(locker, 'the target has locks')(i)));
      return (_, done) => {
        const lock = defined(idle.pop(), 'each call in flight has a client');
        lock((isOk) => {
          idle.push(lock);
          done(isOk);
        });
      };
    },
  },
};
