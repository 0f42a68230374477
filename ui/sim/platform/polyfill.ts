// The globals of Node that the simulator uses. The worker imports this file first.
import { Buffer } from 'buffer';
import { config } from 'zod';
import { absent } from './absent.ts';
import { nextTick, queueMicrotask, SteppedPromise } from './promise.ts';

Object.assign(globalThis, { Buffer, Promise: SteppedPromise, queueMicrotask, setImmediate: absent('setImmediate') });

// The build puts this name in the place of `process`, and fails if the code uses another part of it.
const getBuiltinModule = absent('getBuiltinModule');
Object.assign(globalThis, { nodeProcess: { env: {}, pid: 1, platform: 'browser', nextTick, emitWarning: () => {}, getBuiltinModule } });

// The package `buffer` has no base64url, but reads its letters as base64.
const from: unknown = Reflect.get(Buffer, 'from');
const toString: unknown = Reflect.get(Buffer.prototype, 'toString');
if (typeof from === 'function' && typeof toString === 'function') {
  Reflect.set(Buffer, 'from', (value: unknown, how: unknown, length: unknown): unknown =>
    Reflect.apply(from, Buffer, [value, how === 'base64url' ? 'base64' : how, length]),
  );
  Reflect.set(Buffer.prototype, 'toString', function (this: Buffer, how?: string, start?: number, end?: number): string {
    const text = String(Reflect.apply(toString, this, [how === 'base64url' ? 'base64' : how, start, end]));
    return how === 'base64url' ? text.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '') : text;
  });
}

// The page's policy forbids code that is made of strings.
config({ jitless: true });
