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

export const loadNames = ['writes', 'reads', 'http', 'heartbeats', 'watchers', 'locks'] as const;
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
        [missing, onLast] = [watchers, done];
        target.put(key, value, (isOk) => {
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
