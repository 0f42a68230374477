import type { QuorateClient } from '../../src/client/client.ts';

/**
 * Stands for the client of the process that uses it. So do its parts, such as `kv`: a test may pass one to the code of
 * its handlers, whose calls must then suffer the faults of their worker.
 */
export const callersClient = (shape: QuorateClient, current: () => QuorateClient): QuorateClient =>
  new Proxy(shape, {
    get(_target, key) {
      if (key === 'secrets') throw new Error('a simulated cluster keeps no secrets; give the handler a fake');
      const client = current();
      const value: unknown = Reflect.get(client, key);
      if (typeof value === 'function') return key === 'constructor' ? value : value.bind(client);
      if (key === 'surroundings' || !isPlain(value)) return value;
      return new Proxy(value, { get: (_part, name): unknown => Reflect.get(Reflect.get(current(), key), name) });
    },
  });

const isPlain = (value: unknown): value is object => value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;
